// The dashboard's entry point: the login page, or the pages of a session.
import { render } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { LOGIN_FRAGMENT, type SessionInfo } from '../common/api/dashboard.ts';
import { awaitSession, onSessionEnd, startSession } from './connection/index.ts';
import { Login } from './pages/login.tsx';
import { Shell } from './shell.tsx';
import { applyTheme } from './ui/theme.tsx';

function App(start: { session?: SessionInfo | undefined; error?: string }) {
  const [session, setSession] = useState(start.session);
  useEffect(() => onSessionEnd(() => setSession(undefined)), []);
  // A page that loads during a daemon restart finds its session suspended.
  useEffect(() => {
    if (start.error) void awaitSession().then((resumed) => resumed && setSession(resumed));
  }, [start.error]);
  if (session) return <Shell caller={session.caller} />;
  return <Login error={start.error} onLogin={setSession} />;
}

applyTheme();
// A login link that is pasted into an open tab changes only the fragment.
addEventListener('hashchange', () => {
  if (location.hash.startsWith(LOGIN_FRAGMENT)) location.reload();
});
const root = document.getElementById('app')!;
startSession().then(
  (session) => render(<App session={session} />, root),
  (error: Error) => render(<App error={error.message} />, root),
);
