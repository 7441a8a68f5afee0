import type { EndpointPort, ServiceObject } from '../../../../common/api/docker/objects.ts';
import { wording } from '../../../../common/remedies/advise.ts';
import { apiSubject } from '../../../../common/remedies/subject.ts';
import type { Listener } from '../facts/facts.ts';

/** Why a port rarely needs to be open to everyone, and how to close it. */
export interface Risk {
  readonly reason: string;
  readonly remedy: string;
}

/** Default ports of servers that are meant for an application's own use. */
const BACKENDS = new Map([
  [1433, 'SQL Server'],
  [2375, 'the Docker API without TLS, which is root on its host'],
  [2379, 'etcd'],
  [3306, 'MySQL'],
  [5432, 'PostgreSQL'],
  [5672, 'RabbitMQ'],
  [5984, 'CouchDB'],
  [6379, 'Redis'],
  [8086, 'InfluxDB'],
  [9042, 'Cassandra'],
  [9200, 'Elasticsearch'],
  [11211, 'memcached'],
  [27017, 'MongoDB'],
]);
const DOCKER_TLS_PORT = 2376;

function backendRisk(port: number, remedy: string): Risk | undefined {
  const name = BACKENDS.get(port);
  return name ? { reason: `${port} is the port of ${name}.`, remedy } : undefined;
}

export function serviceRisk(
  { Spec }: ServiceObject,
  { TargetPort, Protocol }: EndpointPort,
): Risk | undefined {
  const port = `${TargetPort}/${Protocol}`;
  const removal = wording({ action: 'unpublish', service: apiSubject(Spec), port });
  const remedy = `Services on a shared network need no published port: ${removal}. To keep it for some clients, publish it with allow=CIDR.`;
  return backendRisk(TargetPort, remedy);
}

export function containerRisk(targetPort: number): Risk | undefined {
  const remedy = `Recreate the container without the port, or with \`-p 127.0.0.1:PORT:${targetPort}\`.`;
  return backendRisk(targetPort, remedy);
}

export function metricsRisk(): Risk {
  return {
    reason: 'Metrics need no login.',
    remedy:
      'Set metrics-addr in /etc/swarm/swarmd.yaml to a private or loopback address, and run `systemctl restart swarmd`.',
  };
}

export function processRisk({ protocol, port, process }: Listener): Risk | undefined {
  if (protocol === 'tcp' && process === 'dockerd' && port !== DOCKER_TLS_PORT) {
    return {
      reason: 'Without client certificates, the Docker API gives anyone root on the machine.',
      remedy: "Remove the tcp:// host from Docker's configuration, and use ssh:// instead.",
    };
  }
  return backendRisk(
    port,
    "Bind it to a private or loopback address, or block it in the provider's firewall.",
  );
}
