import { type ContainerRecord, newState } from '../../../../worker/engine/record/record.ts';

export function containerRecord(fields: Partial<ContainerRecord> = {}): ContainerRecord {
  return {
    id: 'c',
    name: 'c',
    createdAt: 0,
    config: { Image: 'x', Cmd: ['sh'] },
    hostConfig: {},
    networks: {},
    imageId: '',
    mounts: [],
    injected: [],
    taskId: '',
    taskEndpoints: [],
    state: newState,
    healthLog: [],
    failingStreak: 0,
    restartCount: 0,
    stoppedByUser: false,
    attachments: [],
    ...fields,
  };
}
