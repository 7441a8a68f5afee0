import { describeFullDisk } from '../full-disk-suite.ts';

describeFullDisk('tmpfs', 2);
