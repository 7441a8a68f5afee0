import { runCommandLine } from './program.ts';

process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  // A reader that went away (`swarmctl … | head`) is no error.
  if (error.code === 'EPIPE' || error.code === 'EOF') process.exit(0);
  // A full disk must not abort a deploy halfway, nor pass for success.
  if (!process.exitCode) process.stderr.write(`cannot write the output: ${error.message}\n`);
  process.exitCode ||= 1;
});

// Windows would prefer an ssh.exe in the project's directory to the one in PATH.
if (process.platform === 'win32') process.env['NoDefaultCurrentDirectoryInExePath'] = '1';

const done = runCommandLine(process.argv.slice(2), {
  env: process.env,
  // Node opens each when it is asked for it, which takes time, and most commands read nothing.
  get input() {
    return process.stdin;
  },
  out: process.stdout,
  get err() {
    return process.stderr;
  },
  isTerminal: Boolean(process.stdout.isTTY),
  signals: process,
});
// Not awaited here: the package has this as a CommonJS module, which starts faster.
void done.then((exitCode) => {
  process.exitCode = exitCode || process.exitCode;
});
