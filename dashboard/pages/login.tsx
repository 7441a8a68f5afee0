import type { SessionInfo } from '../../common/api/dashboard.ts';
import { logIn } from '../connection/index.ts';
import { Brand, ErrorMessage, PageHeader } from '../ui/basics.tsx';
import { useRequest } from '../ui/requests.ts';

interface LoginProps {
  /** Why a one-time link was refused. */
  readonly error: string | undefined;
  readonly onLogin: (session: SessionInfo) => void;
}

export function Login({ error, onLogin }: LoginProps) {
  const request = useRequest<void>();
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const token = String(new FormData(event.currentTarget as HTMLFormElement).get('token')).trim();
    request.start(() => logIn({ token }).then(onLogin));
  };
  return (
    <main class="login">
      <Brand />
      <form class="card padded stack" onSubmit={submit}>
        <PageHeader title="Log in" />
        <label for="token">Token</label>
        <input id="token" name="token" type="password" autocomplete="current-password" required />
        <ErrorMessage error={request.error ?? error} />
        <button type="submit" class="primary" disabled={request.isPending}>
          Log in
        </button>
        <p class="muted">
          No token? <code>swarmctl dashboard</code> opens a one-time link.
        </p>
      </form>
    </main>
  );
}
