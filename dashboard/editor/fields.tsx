// The editor's inputs, each with its label, hint and error.
import { type ComponentChildren, createContext } from 'preact';
import { useContext, useLayoutEffect, useRef } from 'preact/hooks';
import type { Form, FormErrors, ListKey, Row, TextKey } from './form.ts';

interface FormState {
  readonly form: Form;
  readonly errors: FormErrors;
  /** Clears the error of `field`. */
  readonly change: (field: string, values: Partial<Form>) => void;
}

interface Column {
  readonly label: string;
  readonly placeholder?: string;
  /** Keeps line breaks, and may be concealed. */
  readonly isValue?: boolean;
}

const VERBATIM = { autocomplete: 'off', autocapitalize: 'off', spellcheck: false } as const;
export const FormContext = createContext<FormState | undefined>(undefined);
let addedRows = 0;

export function useForm(): FormState {
  return useContext(FormContext)!;
}

export function Section(props: {
  name: string;
  title: string;
  hint: string;
  children: ComponentChildren;
}) {
  return (
    <section class="form-section" aria-labelledby={`${props.name}-title`}>
      <div>
        <h2 id={`${props.name}-title`}>{props.title}</h2>
        <p class="hint">{props.hint}</p>
      </div>
      <div class="stack">
        {props.children}
        <FieldError name={props.name} />
      </div>
    </section>
  );
}

export function TextField(props: {
  name: TextKey;
  label: string;
  placeholder?: string;
  hint?: string;
}) {
  const { name, label, placeholder, hint } = props;
  const { form, errors, change } = useForm();
  return (
    <div class="field">
      <label for={name}>{label}</label>
      <input
        {...VERBATIM}
        id={name}
        value={form[name]}
        placeholder={placeholder}
        aria-describedby={hint && `${name}-hint`}
        {...invalidity(errors, name)}
        onInput={({ currentTarget }) => change(name, { [name]: currentTarget.value })}
      />
      {hint && (
        <p class="hint" id={`${name}-hint`}>
          {hint}
        </p>
      )}
      <FieldError name={name} />
    </div>
  );
}

export function RowList({
  name,
  noun,
  columns,
}: {
  name: ListKey;
  noun: string;
  columns: readonly Column[];
}) {
  const { form, errors, change } = useForm();
  const rows = form[name];
  const focusId = useRef('');
  useLayoutEffect(() => {
    if (focusId.current) document.getElementById(focusId.current)?.focus();
    focusId.current = '';
  });
  const replace = (row: Row, by: Row[], focus = '') => {
    focusId.current = focus;
    change(row.id, { [name]: rows.flatMap((one) => (one === row ? by : one)) });
  };
  const add = () => {
    const id = `${name}-added-${++addedRows}`;
    focusId.current = `${id}-0`;
    change(name, { [name]: [...rows, { id, cells: columns.map(() => '') }] });
  };
  const cell = (row: Row, { label, placeholder, isValue }: Column, index: number) => {
    const id = `${row.id}-${index}`;
    const input = {
      ...VERBATIM,
      ...invalidity(errors, row.id),
      id,
      placeholder,
      value: row.cells[index],
      onInput: ({ currentTarget }: { currentTarget: { value: string } }) =>
        replace(row, [{ ...row, cells: row.cells.with(index, currentTarget.value) }]),
    };
    const reveal = () => replace(row, [{ ...row, isConcealed: false }], id);
    const value = row.isConcealed ? (
      <button
        type="button"
        id={id}
        class="concealed"
        aria-label={`Show and edit ${row.cells[0]}`}
        onClick={reveal}
      >
        Show and edit
      </button>
    ) : (
      <textarea {...input} rows={1} onKeyDown={submitOnEnter} />
    );
    return (
      <div class="field" key={label}>
        <label for={id}>{label}</label>
        {isValue ? value : <input {...input} />}
      </div>
    );
  };
  return (
    <>
      {rows.map((row, number) => (
        <fieldset key={row.id} class={`form-row row-${name}`} aria-label={`${noun} ${number + 1}`}>
          {columns.map((column, index) => cell(row, column, index))}
          <button
            type="button"
            aria-label={`Remove ${noun} ${row.cells[0]}`}
            onClick={() => replace(row, [], `${name}-add`)}
          >
            Remove
          </button>
          <FieldError name={row.id} />
        </fieldset>
      ))}
      <div>
        <button type="button" id={`${name}-add`} onClick={add}>
          Add {noun}
        </button>
      </div>
    </>
  );
}

export function FieldError({ name }: { name: string }) {
  const message = useForm().errors[name];
  return message ? (
    <p class="field-error" id={`${name}-error`} role="alert" tabIndex={-1}>
      {message}
    </p>
  ) : null;
}

/** As in the other inputs. A stray line break in a value would go unnoticed, since plans hide values. */
function submitOnEnter(event: KeyboardEvent): void {
  if (event.key !== 'Enter' || event.shiftKey || event.isComposing) return;
  event.preventDefault();
  (event.currentTarget as HTMLTextAreaElement).form?.requestSubmit();
}

function invalidity(errors: FormErrors, name: string) {
  return errors[name] ? { 'aria-invalid': true, 'aria-describedby': `${name}-error` } : {};
}
