/** What users of Compose, Docker and Kubernetes try first, by the group and the unknown word. */
const MISTAKES: Readonly<Record<string, string>> = {
  'swarmctl compose': `Compose's commands are under "swarmctl stack", as in "swarmctl stack up".`,
  'swarmctl deploy': 'Use "swarmctl stack deploy".',
  'swarmctl up': 'Use "swarmctl stack up".',
  'swarmctl down': 'Use "swarmctl stack down".',
  'swarmctl rollback': 'Use "swarmctl stack rollback" or "service rollback".',
  'swarmctl scale': 'Use "swarmctl service scale SERVICE=N".',
  'swarmctl promote': 'Use "swarmctl service promote", "node promote" or "volume promote".',
  'swarmctl status|health': 'Use "swarmctl why".',
  'stack build': '"swarmctl stack deploy" builds the images whose sources changed.',
  'stack scale': 'Use "swarmctl service scale STACK_SERVICE=N", or set deploy.replicas.',
  'stack promote': 'Use "swarmctl service promote STACK_SERVICE".',
  'stack|service|node|cluster top': '"swarmctl top" shows what nodes, services and tasks use.',
  'stack|service|node|cluster status|health|why': 'Use "swarmctl why".',
  'stack|service port-forward': 'Use "swarmctl port-forward SERVICE PORT".',
  'service exec|run': 'In a stack, use "swarmctl stack exec" or "stack run".',
  'service restart': 'Use "swarmctl service update --force SERVICE", or "stack restart".',
  'service abort': '"swarmctl service rollback SERVICE" rejects a canary.',
  'service autoscale': 'Use "swarmctl service update --autoscale min=2,max=20,cpu=70 SERVICE".',
  'service canary': 'Use "swarmctl service update --canary steps=10/50,interval=1m SERVICE".',
  'swarmctl|node|swarm reboot': 'Use "swarmctl cluster reboot HOST".',
  'node|cluster restart': 'Use "swarmctl cluster reboot HOST".',
  'node add|create|join': 'Use "swarmctl cluster add USER@HOST".',
  'cluster join': 'Use "swarmctl cluster add USER@HOST".',
  'node|swarm upgrade': 'Use "swarmctl cluster upgrade".',
  'cluster init': 'Use "swarmctl cluster create USER@HOST...".',
  'cluster ls|list': '"swarmctl context ls" lists clusters, and "swarmctl node ls" their nodes.',
};

export function hintFor(group: string, word: string): string | undefined {
  return Object.entries(MISTAKES).find(([key]) => {
    const [groups = '', words = ''] = key.split(' ');
    return groups.split('|').includes(group) && words.split('|').includes(word);
  })?.[1];
}
