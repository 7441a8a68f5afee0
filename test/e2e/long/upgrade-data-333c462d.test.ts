import { describeUpgradeOfData } from '../upgrade-data-suite.ts';

// This release has no `swarmctl stack`, and schedules without regard to volumes.
describeUpgradeOfData({ commit: '333c462d', client: 'docker', pinsVolumes: false });
