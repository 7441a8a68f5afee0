// A button that confirms a change in a modal dialog, and shows there why it failed.
import { type ComponentChildren, createContext } from 'preact';
import { useContext, useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { ErrorMessage } from '../ui/basics.tsx';
import { useRequest } from '../ui/requests.ts';

interface ActionProps {
  /** The verb on both buttons. */
  readonly label: string;
  /** The name of the object. */
  readonly target: string;
  readonly run: (form: FormData) => Promise<unknown>;
  /** The consequences, and any inputs. Mounted only while the dialog is open. */
  readonly children: ComponentChildren;
}

const OpenDialog = createContext<(action: ActionProps) => void>(() => undefined);

/** Owns the dialog, which must outlive its button: a finding can disappear while the user reads. */
export function ActionHost({ children }: { children: ComponentChildren }) {
  const [action, setAction] = useState<ActionProps>();
  return (
    <OpenDialog.Provider value={setAction}>
      {children}
      {action && <Confirmation {...action} onClose={() => setAction(undefined)} />}
    </OpenDialog.Provider>
  );
}

export function Action(props: ActionProps) {
  const open = useContext(OpenDialog);
  return (
    <button type="button" aria-haspopup="dialog" onClick={() => open(props)}>
      {props.label}
    </button>
  );
}

function Confirmation(props: ActionProps & { onClose: () => void }) {
  const { label, target, run, children, onClose } = props;
  const dialog = useRef<HTMLDialogElement>(null);
  const titleId = useId();
  const request = useRequest<void>();
  useLayoutEffect(() => dialog.current?.showModal(), []);
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const form = new FormData(event.currentTarget as HTMLFormElement);
    request.start(async () => {
      await run(form);
      dialog.current?.close();
    });
  };
  return (
    <dialog ref={dialog} aria-labelledby={titleId} onClose={onClose}>
      <form class="stack" onSubmit={submit}>
        <h2 id={titleId}>
          {label} {target}?
        </h2>
        {children}
        <ErrorMessage error={request.error} />
        <div class="toolbar">
          <button type="button" class="push" onClick={() => dialog.current?.close()}>
            Cancel
          </button>
          <button type="submit" class="primary" disabled={request.isPending}>
            {label}
          </button>
        </div>
      </form>
    </dialog>
  );
}
