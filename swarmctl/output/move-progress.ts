import type { VolumeMoveObject } from '../../common/api/data/volume-move.ts';
import { humanSize } from '../../common/formats/units.ts';
import { progressBar } from './json-progress.ts';

const BAR_WIDTH = 24;
/** Without a terminal each change is a new line, so progress is shown in steps. */
const PERCENT_STEP = 10;

/** What a move is doing, in one line. */
export function moveStatus(move: VolumeMoveObject, isTerminal: boolean): string {
  const { Phase, Progress, Slots, To } = move;
  switch (Phase) {
    case 'checking':
      return `checking ${To.Name}`;
    case 'copying':
      return `copying, pass ${Progress?.Pass ?? 1}${amount(move, isTerminal)}`;
    case 'stopping':
      return `stopping ${Slots.join(', ') || 'tasks'}`;
    case 'syncing':
      return `final pass${amount(move, isTerminal)}`;
    case 'installing':
      return `switching to ${To.Name}`;
    default:
      return Phase;
  }
}

function amount({ Progress, Volumes }: VolumeMoveObject, isTerminal: boolean): string {
  if (!Progress?.TotalBytes) return '';
  const { Bytes, TotalBytes, Files, TotalFiles, Volume } = Progress;
  const prefix = Volumes.length > 1 ? `: ${Volume} ` : ': ';
  const files = isTerminal ? ` ${Files}/${TotalFiles} files` : '';
  return `${prefix}${transferProgress(Bytes, TotalBytes, isTerminal)}${files}`;
}

export function transferProgress(bytes: number, total: number, isTerminal: boolean): string {
  if (isTerminal) return progressBar(bytes, total, BAR_WIDTH);
  const percent = Math.floor((100 * Math.min(1, bytes / total)) / PERCENT_STEP) * PERCENT_STEP;
  return `${percent}% of ${humanSize(total)}`;
}
