import { FitAddon } from '@xterm/addon-fit';
import { Terminal } from '@xterm/xterm';
import '@xterm/xterm/css/xterm.css';
import { DASHBOARD_PATHS } from '../../common/api/dashboard.ts';
import { onAbort } from '../../common/async/abort.ts';
import { DASHBOARD_LIMITS } from '../../common/limits/dashboard.ts';
import { apiFetch, openSocket } from '../connection/index.ts';
import { routeStylesThroughCssom } from './cssom-styles.ts';

const NORMAL_CLOSURE = 1000;

routeStylesThroughCssom();

export interface ExecInit {
  readonly container: string;
  readonly command: readonly string[];
  readonly parent: HTMLElement;
  readonly onOpen: () => void;
  /** Closes the connection and removes the terminal. */
  readonly signal: AbortSignal;
}

/** Runs a command in a new terminal. Resolves with a sentence that says how it ended. */
export async function runExec(init: ExecInit): Promise<string> {
  const { container, command, signal } = init;
  signal.throwIfAborted();
  const terminal = openTerminal(init);
  const body = JSON.stringify({
    Cmd: command,
    Env: ['TERM=xterm-256color'],
    Tty: true,
    // The default begins with Ctrl+P, which shells use.
    DetachKeys: 'ctrl-^,ctrl-^,ctrl-^',
    AttachStdin: true,
    AttachStdout: true,
    AttachStderr: true,
    ConsoleSize: [terminal.rows, terminal.cols],
  });
  const path = `/containers/${encodeURIComponent(container)}/exec`;
  const { Id } = await (await apiFetch(path, { method: 'POST', body, signal })).json();
  terminal.onResize(({ rows, cols }) => {
    // It fails only before the start or after the end of the command.
    apiFetch(`/exec/${Id}/resize?h=${rows}&w=${cols}`, { method: 'POST' }).catch(() => {});
  });
  const { code, reason } = await attach(terminal, Id, init);
  signal.throwIfAborted();
  if (code !== NORMAL_CLOSURE) throw new Error(reason || 'The connection was lost.');
  const { ExitCode, Running } = await (await apiFetch(`/exec/${Id}/json`, { signal })).json();
  return Running ? 'Disconnected.' : `The command exited with code ${ExitCode}.`;
}

function openTerminal({ parent, signal }: ExecInit): Terminal {
  const { fontFamily, backgroundColor: background, color: foreground } = getComputedStyle(parent);
  const terminal = new Terminal({
    fontFamily,
    fontSize: 13,
    theme: { background, foreground },
    minimumContrastRatio: 4.5,
    // A container's output must not offer links in the dashboard.
    linkHandler: { activate() {} },
  });
  const fit = new FitAddon();
  terminal.loadAddon(fit);
  // Keyboard users need a way out.
  terminal.attachCustomKeyEventHandler(({ key, shiftKey }) => !(key === 'Tab' && shiftKey));
  terminal.open(parent);
  fit.fit();
  const observer = new ResizeObserver(() => fit.fit());
  observer.observe(parent);
  onAbort(signal, () => {
    observer.disconnect();
    terminal.dispose();
  });
  return terminal;
}

function attach(
  terminal: Terminal,
  execId: string,
  { onOpen, signal }: ExecInit,
): Promise<CloseEvent> {
  const socket = openSocket(`${DASHBOARD_PATHS.terminal}?exec=${execId}`);
  const send = (bytes: Uint8Array<ArrayBuffer>) => {
    const { max } = DASHBOARD_LIMITS.messageBytes;
    for (let at = 0; at < bytes.length && socket.readyState === WebSocket.OPEN; at += max) {
      socket.send(bytes.subarray(at, at + max));
    }
  };
  socket.binaryType = 'arraybuffer';
  socket.onopen = () => {
    terminal.focus();
    onOpen();
  };
  socket.onmessage = ({ data }) => {
    terminal.write(new Uint8Array(data), () => {
      if (socket.readyState === WebSocket.OPEN) socket.send(String(data.byteLength));
    });
  };
  terminal.onData((text) => send(new TextEncoder().encode(text)));
  terminal.onBinary((text) => send(Uint8Array.from(text, (char) => char.charCodeAt(0))));
  onAbort(signal, () => socket.close());
  return new Promise((resolve) => socket.addEventListener('close', resolve));
}
