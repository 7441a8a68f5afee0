import { useEffect, useRef, useState } from 'preact/hooks';
import './terminal.css';

/** Without a command: bash if the image has it, else sh. */
const SHELL = ['sh', '-c', 'if command -v bash >/dev/null; then exec bash; else exec sh; fi'];

/** A shell, or another command, in a running container. */
export function Terminal({ container }: { readonly container: string }) {
  const screen = useRef<HTMLDivElement>(null);
  const input = useRef<HTMLInputElement>(null);
  const [command, setCommand] = useState(SHELL);
  const [status, setStatus] = useState('');

  useEffect(() => {
    const controller = new AbortController();
    const { signal } = controller;
    const report = (text: string) => signal.aborted || setStatus(text);
    const onOpen = () => report('Connected. Shift+Tab leaves the terminal.');
    const parent = screen.current as HTMLDivElement;
    report('Connecting…');
    import('./exec-session.ts')
      .then(({ runExec }) => runExec({ container, command, parent, onOpen, signal }))
      .then(report, (error: Error) => report(error.message));
    return () => controller.abort();
  }, [container, command]);

  const restart = (event: Event) => {
    event.preventDefault();
    // A new array restarts the effect, also for the same command.
    setCommand(input.current?.value.match(/\S+/g) ?? [...SHELL]);
  };

  return (
    <div class="exec">
      <form class="toolbar" onSubmit={restart}>
        <input
          ref={input}
          size={26}
          aria-label="Command"
          placeholder="Command (default: a shell)"
        />
        <button type="submit">New session</button>
        <span class="muted" role="status">
          {status}
        </span>
      </form>
      <div class="exec-frame">
        <div class="exec-screen" ref={screen} />
      </div>
    </div>
  );
}
