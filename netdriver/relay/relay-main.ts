// The relay's program. Its argument is the socket at which the daemon configures it.
import { runRelay } from './run.ts';

await runRelay(process.argv[2] ?? '');
process.exit();
