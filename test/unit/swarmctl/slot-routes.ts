import type { Route } from './fake-engine.ts';

/** The service `db`, whose slot 1 gets another failed task with each poll. */
export function crashingSlot(): Record<string, Route> {
  const tasks: object[] = [];
  const Spec = { Name: 'db', Mode: { Replicated: { Replicas: 1 } } };
  const loop = { kind: 'crash-loop', severity: 'error', graceMs: 0, task: { error: 'exit 3' } };
  return {
    'GET /services/db': { json: { ID: 's1', Spec } },
    'GET /tasks': () => {
      const Status = { State: 'failed', Err: 'exit 3' };
      tasks.push({ ID: `t${tasks.length}`, Slot: 1, DesiredState: 'shutdown', Status });
      return { json: tasks };
    },
    'GET /findings': { json: { findings: [loop] } },
  };
}
