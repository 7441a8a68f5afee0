// The SVG picture of a network.
import type { NetworkRow } from '../../common/api/dashboard.ts';
import { elide } from '../../common/base/text.ts';
import { plural } from '../state/format.ts';
import type { Status } from '../state/status.ts';
import { Scroller } from '../ui/list.tsx';
import type { Annotations } from './annotations.ts';
import {
  COLUMNS,
  DIAGRAM_WIDTH,
  DRAWN,
  type Layout,
  LINE_HEIGHT,
  layOut,
  TITLE_OFFSET,
  TOP,
} from './layout.ts';
import type { Topology } from './topology.ts';

const { ports: PORTS, services: SERVICES, bus: BUS, nodes: NODES } = COLUMNS;
const INSET = 12;
const NOT_READY: Status = { tone: 'bad', label: 'unreachable' };

interface DiagramProps {
  readonly network: NetworkRow;
  readonly topology: Topology;
  readonly annotations: Annotations;
}

export function Diagram({ network, topology, annotations }: DiagramProps) {
  const { height, services, nodes, arcs } = layOut(topology, annotations);
  const summary = `${plural(topology.services.length, 'service')} on ${plural(topology.nodes.length, 'node')}`;
  const isPartial = Math.max(topology.services.length, topology.nodes.length) > DRAWN.boxes;
  return (
    <>
      <Scroller label="Network diagram">
        <svg
          class="diagram"
          width={DIAGRAM_WIDTH}
          viewBox={`0 0 ${DIAGRAM_WIDTH} ${height}`}
          role="img"
          aria-label={summary}
        >
          <text class="box-title" x={BUS.x + BUS.width / 2} y={TOP / 2} text-anchor="middle">
            {network.subnets.join(', ')}
          </text>
          <rect class="bus" x={BUS.x} y={TOP - 6} width={BUS.width} height={height - TOP} rx="6" />
          {services.map((box) => (
            <ServiceBox key={box.item.id} {...box} />
          ))}
          {nodes.map((box) => (
            <NodeBox key={box.item.id} {...box} marks={annotations.marks} />
          ))}
          {arcs.map(({ from, to, d, tone, label, labelX, labelY }) => (
            <g key={`${from} ${to}`} class={`tone-${tone}`}>
              <path class={`link tone-${tone}`} d={d} />
              <text class="box-note halo" x={labelX} y={labelY}>
                {label}
              </text>
            </g>
          ))}
        </svg>
      </Scroller>
      <p class="pager muted small">
        {summary}
        {isPartial && `; at most ${DRAWN.boxes} of each are drawn`}. Left: published ports and VIPs.
        Right: the nodes that have this network now, with their endpoints.
        <span class="narrow-only"> Scroll sideways to see them.</span>
      </p>
    </>
  );
}

function ServiceBox({ item: { name, vips, ports }, y, height }: Layout['services'][number]) {
  const lineY = (line: number) => y + TITLE_OFFSET + line * LINE_HEIGHT;
  const details = vips.length > 0 ? vips.map((vip) => `VIP ${vip}`) : ['DNS round robin'];
  const portLines =
    ports.length > DRAWN.ports
      ? [...ports.slice(0, DRAWN.ports - 1), `${ports.length - DRAWN.ports + 1} more`]
      : ports;
  return (
    <g>
      <title>{[name, ...details, ...ports].join('\n')}</title>
      {portLines.map((port, line) => (
        <g key={port}>
          <text class="box-detail" x={PORTS.x + PORTS.width - 6} y={lineY(line)} text-anchor="end">
            {port}
          </text>
          <path
            class="link tone-busy"
            d={`M${PORTS.x + PORTS.width},${lineY(line)}H${SERVICES.x}m-6,-4l6,4l-6,4`}
          />
        </g>
      ))}
      <path class="link tone-busy" d={`M${SERVICES.x + SERVICES.width},${lineY(0)}H${BUS.x}`} />
      <rect class="box tone-busy" {...SERVICES} y={y} height={height} rx="6" />
      <text class="box-title" x={SERVICES.x + INSET} y={lineY(0)}>
        {endOf(name, 19)}
      </text>
      {details.map((detail, line) => (
        <text key={detail} class="box-detail" x={SERVICES.x + INSET} y={lineY(line + 1)}>
          {elide(detail, 25)}
        </text>
      ))}
    </g>
  );
}

function NodeBox({ item, y, height, marks }: Layout['nodes'][number] & Pick<Annotations, 'marks'>) {
  const { id, name, isReady, addresses, endpoints, omitted } = item;
  const lineY = (line: number) => y + TITLE_OFFSET + line * LINE_HEIGHT;
  const [left, right] = [NODES.x + INSET, NODES.x + NODES.width - INSET];
  const mark = isReady ? marks.get(id) : NOT_READY;
  return (
    <g class={`tone-${mark?.tone ?? 'idle'}`}>
      <title>{[name, ...addresses].join('\n')}</title>
      <path
        class={`link tone-${mark?.tone ?? 'busy'}`}
        d={`M${BUS.x + BUS.width},${lineY(0)}H${NODES.x}`}
      />
      <rect class={`box tone-${mark?.tone ?? 'idle'}`} {...NODES} y={y} height={height} rx="6" />
      <text class="box-title" x={left} y={lineY(0)}>
        {elide(name, 24)}
      </text>
      <text class="box-note" x={right} y={lineY(0)} text-anchor="end">
        {mark?.label}
      </text>
      <text class="box-detail" x={left} y={lineY(1)}>
        {addresses[0] ? `load balancer ${elide(addresses[0], 28)}` : 'no load balancer'}
      </text>
      {endpoints.map((endpoint, row) => {
        const outcome = marks.get(endpoint.id);
        return (
          <g key={endpoint.id} class={`tone-${outcome?.tone ?? endpoint.tone}`}>
            <title>{[endpoint.name, ...endpoint.addresses].join('\n')}</title>
            <circle class="dot" cx={left + 4} cy={lineY(row + 2)} r="3.5" />
            <text x={left + 14} y={lineY(row + 2)}>
              {endOf(endpoint.name, outcome ? 16 : 24)}{' '}
              <tspan class="box-note">{outcome?.label}</tspan>
            </text>
            <text class="box-detail" x={right} y={lineY(row + 2)} text-anchor="end">
              {elide(endpoint.addresses[0] ?? '', 16)}
            </text>
          </g>
        );
      })}
      {omitted > 0 && (
        <text class="box-detail" x={left + 14} y={lineY(endpoints.length + 2)}>
          and {omitted} more
        </text>
      )}
    </g>
  );
}

/** The names in a stack differ only after its prefix. */
function endOf(name: string, length: number): string {
  return name.length <= length ? name : `…${name.slice(1 - length)}`;
}
