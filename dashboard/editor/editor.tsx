// The pages that create and edit a service.

import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { isAllowed } from '../../common/api/access/roles.ts';
import type { ServiceRow } from '../../common/api/dashboard.ts';
import type { ServiceObject } from '../../common/api/docker/objects.ts';
import { errorMessage } from '../../common/base/errors.ts';
import { ApiError, onSessionEnd } from '../connection/index.ts';
import { href, NEW_SERVICE, parseRoute } from '../state/route.ts';
import { Banner, EmptyCard, PageHeader, Pending } from '../ui/basics.tsx';
import { useAllowed, useCaller, useMayCreate } from '../ui/context.ts';
import { useRequest, useResource } from '../ui/requests.ts';
import { checkForm, locateRefusal } from './errors.ts';
import { FieldError, FormContext } from './fields.tsx';
import { type Form, type FormErrors, formOf } from './form.ts';
import { type Proposal, propose } from './requests.ts';
import { Review } from './review.tsx';
import { EditSections, NewServiceSections } from './sections.tsx';

/** Unapplied input by service, kept across pages. Only in memory, since it may hold passwords. */
const drafts = new Map<string, { readonly initial: Form; readonly form: Form }>();
onSessionEnd(() => drafts.clear());

export function NewService() {
  const { Stacks } = useCaller();
  const stack = useAllowed('deploy') ? '' : (Stacks?.[0] ?? '');
  return (
    <>
      <PageHeader title="New service" section="services" />
      {useMayCreate() ? (
        <Editor start={{ ...formOf(), stack }}>
          <NewServiceSections />
        </Editor>
      ) : (
        <NotAllowed />
      )}
    </>
  );
}

export function EditService({ service: { id, stack } }: { service: ServiceRow }) {
  const caller = useCaller();
  const { value, error } = useResource<ServiceObject>(`/services/${id}`);
  if (!value) return <Pending error={error} />;
  // The owner can differ from the label. The spec is then redacted, and must not become input.
  if (!isAllowed(caller, 'deploy', value.Owner?.Stack ?? stack)) return <NotAllowed />;
  return (
    <Editor serviceId={id} start={formOf(value.Spec)}>
      {stack && (
        <Banner tone="warn">
          This service belongs to stack {stack}. The next deploy overwrites your changes, unless you
          also make them in its Compose file.
        </Banner>
      )}
      {value.Spec.TaskTemplate.Sidecars?.[0] && (
        <Banner tone="idle">
          This form edits the main container. The sidecars keep their settings.
        </Banner>
      )}
      <EditSections />
    </Editor>
  );
}

function NotAllowed() {
  return (
    <EmptyCard title="Not allowed">This needs the role deployer in the service's stack.</EmptyCard>
  );
}

function Editor({
  serviceId,
  start,
  children,
}: {
  serviceId?: string;
  start: Form;
  children: ComponentChildren;
}) {
  const key = serviceId ?? NEW_SERVICE;
  const [{ initial, form }, setDraft] = useState(
    drafts.get(key) ?? { initial: start, form: start },
  );
  const [errors, setErrors] = useState<FormErrors>({});
  const [refusals, setRefusals] = useState(0);
  const [proposal, setProposal] = useState<Proposal>();
  const planning = useRequest<void>();
  const element = useRef<HTMLFormElement>(null);
  const latest = useRef(form);
  useEffect(() => {
    element.current?.querySelector<HTMLElement>('[aria-invalid], .field-error')?.focus();
  }, [refusals]);
  useEffect(() => {
    const warn = (event: Event) => drafts.has(key) && event.preventDefault();
    addEventListener('beforeunload', warn);
    return () => removeEventListener('beforeunload', warn);
  }, []);

  const change = (field: string, values: Partial<Form>) => {
    latest.current = { ...latest.current, ...values };
    const draft = { initial, form: latest.current };
    drafts.set(key, draft);
    setDraft(draft);
    setErrors(({ [field]: _, ...others }) => others);
  };
  const refuse = (found: FormErrors) => {
    setProposal(undefined);
    setErrors(found);
    setRefusals((count) => count + 1);
  };
  const plan = async (): Promise<void> => {
    const planned = latest.current;
    const found = checkForm(initial, planned);
    if (Object.keys(found).length > 0) return refuse(found);
    setErrors({});
    try {
      const proposed = await propose(serviceId, initial, planned);
      // A registry can be slow, and the user may have typed meanwhile.
      return planned === latest.current ? setProposal(proposed) : plan();
    } catch (error) {
      const message = errorMessage(error);
      refuse(
        error instanceof ApiError
          ? locateRefusal(message, initial, planned)
          : { form: `Cannot reach the manager: ${message}` },
      );
    }
  };
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    if (!planning.isPending) planning.start(plan);
  };
  const leave = (id = '') => {
    drafts.delete(key);
    location.hash = href(parseRoute(location.hash).section, id);
    // The shell does this only for another object's page.
    document.querySelector('main')?.focus({ preventScroll: true });
    scrollTo(0, 0);
  };
  return (
    <FormContext.Provider value={{ form, errors, change }}>
      <form ref={element} class="card editor" noValidate onSubmit={submit}>
        {children}
        <div class="stack padded">
          <FieldError name="form" />
          <div class="toolbar">
            <span class="hint" role="status" aria-busy={planning.isPending}>
              {planning.isPending ? 'Planning…' : 'Nothing changes until you confirm the plan.'}
            </span>
            <div class="toolbar push">
              <button type="button" onClick={() => leave(serviceId)}>
                Discard
              </button>
              <button type="submit" class="primary" aria-disabled={planning.isPending}>
                Review plan
              </button>
            </div>
          </div>
        </div>
      </form>
      {proposal && (
        <Review
          proposal={proposal}
          replan={plan}
          onApplied={leave}
          onClose={() => setProposal(undefined)}
        />
      )}
    </FormContext.Provider>
  );
}
