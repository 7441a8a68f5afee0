/** Tells its priority, those of two processes that it starts, as any other and as one of many, and its session's. */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { getPriority } from 'node:os';
import { atNormalPriority, raisePriority } from '../../../../../common/system/process/priority.ts';

const AUTOGROUP = '/proc/self/autogroup';
const niceOfChild = () => Number(execFileSync('nice').toString());

raisePriority();
const own = getPriority();
const children = [niceOfChild(), atNormalPriority(niceOfChild)];
const session = existsSync(AUTOGROUP) ? readFileSync(AUTOGROUP, 'utf8') : '';
process.stdout.write(JSON.stringify({ nice: [own, ...children, getPriority()], session }));
