import { render } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { Finding } from '../common/findings.ts';
import { StateStream, startSession } from './connection/index.ts';
import { Logs } from './logs/index.ts';
import { Terminal } from './terminal/index.ts';

function App() {
  const [findings, setFindings] = useState<readonly Finding[]>([]);
  useEffect(() => {
    const stream = new StateStream({
      onOpen() {},
      onClose() {},
      onMessage: (message) =>
        message.type === 'findings' && setFindings(message.diagnosis.findings),
    });
    return () => stream.close();
  }, []);
  const [, view, id = ''] = location.hash.split('/');
  if (view === 'logs') return <Logs service={id} />;
  if (view === 'terminal') return <Terminal container={id} />;
  return (
    <ul>
      {findings.map(({ object, summary }) => (
        <li key={object.id + summary}>{`${object.name}: ${summary}`}</li>
      ))}
    </ul>
  );
}

const root = document.getElementById('app') as HTMLElement;
render((await startSession()) ? <App /> : <p>Run "swarmctl dashboard" to log in.</p>, root);
