import { describeUpgradeOfData } from '../upgrade-data-suite.ts';

describeUpgradeOfData({ commit: '691a74de', client: 'swarmctl', pinsVolumes: true });
