import { describeFullDisk } from '../full-disk-suite.ts';

describeFullDisk('ext4', 2);
