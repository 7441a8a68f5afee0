// The sections of the editor's form.
import { compareNames } from '../state/format.ts';
import { useAllowed, useCaller, useSwarm } from '../ui/context.ts';
import { RowList, Section, TextField, useForm } from './fields.tsx';
import { RESOURCE_FIELDS } from './form.ts';
import { scopedName } from './spec.ts';

export function NewServiceSections() {
  const { form } = useForm();
  const name = form.name.trim();
  return (
    <>
      <Section
        name="service"
        title="Service"
        hint="The image's tag is pinned to its current digest."
      >
        <div class="field-grid">
          <TextField
            name="name"
            label="Name"
            hint={name && form.stack && `Its full name is ${scopedName(form, name)}.`}
          />
          <StackSelect />
          <TextField name="image" label="Image" placeholder="e.g. nginx:1.27" />
          <TextField name="replicas" label="Replicas" />
        </div>
        <TextField name="command" label="Command" placeholder="The image's default" />
      </Section>
      <CommonSections />
      <Section name="ports" title="Published ports" hint="Open on every node. A route needs none.">
        <RowList
          name="ports"
          noun="port"
          columns={[
            { label: 'Published port', placeholder: 'Any free port' },
            { label: 'Container port', placeholder: 'e.g. 80 or 53/udp' },
          ]}
        />
      </Section>
      <Section name="volumes" title="Volumes" hint="Other files are lost when a task is replaced.">
        <RowList
          name="volumes"
          noun="volume"
          columns={[{ label: 'Volume' }, { label: 'Path in the container' }]}
        />
      </Section>
      <Section
        name="networks"
        title="Networks"
        hint="Services on one network reach each other by name."
      >
        <NetworkChoice />
      </Section>
    </>
  );
}

export function EditSections() {
  const { form, change } = useForm();
  return (
    <>
      <Section name="service" title="Container" hint="A new tag is pinned to its current digest.">
        <TextField name="image" label="Image" />
        <label>
          <input
            type="checkbox"
            checked={form.refreshesImage}
            onChange={() => change('image', { refreshesImage: !form.refreshesImage })}
          />
          Check the registry for a newer image with this tag
        </label>
      </Section>
      <CommonSections />
    </>
  );
}

function CommonSections() {
  return (
    <>
      <Section
        name="env"
        title="Environment"
        hint="Plans hide the values. Shift+Enter adds a line break."
      >
        <RowList
          name="env"
          noun="variable"
          columns={[{ label: 'Name' }, { label: 'Value', isValue: true }]}
        />
      </Section>
      <Section
        name="resources"
        title="Resources"
        hint="Per task: CPUs such as 0.5, and memory such as 256m or 1g."
      >
        <div class="field-grid">
          {RESOURCE_FIELDS.map(({ key, label }) => (
            <TextField key={key} name={key} label={label} placeholder="None" />
          ))}
        </div>
      </Section>
      <Section name="routes" title="Routes" hint="Serve a container port over HTTPS by host name.">
        <RowList
          name="routes"
          noun="route"
          columns={[
            { label: 'Host and path', placeholder: 'e.g. shop.example.com/api' },
            { label: 'Container port' },
            { label: 'Options', placeholder: 'e.g. strip-prefix' },
          ]}
        />
      </Section>
    </>
  );
}

function StackSelect() {
  const { form, change } = useForm();
  const { Stacks = [] } = useCaller();
  const deployed = useSwarm()
    .tables.stacks.sorted()
    .map(({ Name }) => Name);
  const choices = useAllowed('deploy') ? ['', ...deployed] : Stacks;
  return (
    <div class="field">
      <label for="stack">Stack</label>
      <select
        id="stack"
        value={form.stack}
        onChange={({ currentTarget }) => change('name', { stack: currentTarget.value })}
      >
        {choices.map((name) => (
          <option key={name} value={name}>
            {name || 'None'}
          </option>
        ))}
      </select>
    </div>
  );
}

function NetworkChoice() {
  const { form, change } = useForm();
  const overlays = useSwarm()
    .tables.networks.values()
    .filter(({ driver, isIngress }) => driver === 'overlay' && !isIngress);
  // A chosen network stays listed after its removal, so that it can be deselected.
  const names = [...new Set([...overlays.map(({ name }) => name), ...form.networks])].sort(
    compareNames,
  );
  if (names.length === 0) return <p class="muted">The swarm has no overlay networks.</p>;
  const toggle = (name: string) =>
    names.filter((one) => form.networks.includes(one) !== (one === name));
  return (
    <div class="choices">
      {names.map((name) => (
        <label key={name}>
          <input
            type="checkbox"
            value={name}
            checked={form.networks.includes(name)}
            onChange={() => change('networks', { networks: toggle(name) })}
          />
          {name}
        </label>
      ))}
    </div>
  );
}
