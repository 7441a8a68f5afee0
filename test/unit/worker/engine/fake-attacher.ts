import type { SwarmAttacher } from '../../../../worker/engine/types.ts';
import { localNetwork } from './fake-netdriver.ts';

type Request = Parameters<SwarmAttacher['attach']>[0];

/** Managers that know one network, "overlay". */
export class FakeAttacher implements SwarmAttacher {
  readonly calls: string[] = [];
  /** Attachments that are counted, by id. */
  readonly known = new Set<string>();

  async attach({ network, addresses, aliases, held }: Request) {
    const kept = held.find((id) => this.known.has(id));
    this.calls.push(kept ? `keep ${kept}` : `attach ${network} ${addresses}`);
    const attachmentId = kept ?? `a${this.calls.length}`;
    this.known.add(attachmentId);
    const overlay = { ...localNetwork('overlay', 'o'.repeat(25)), driver: 'overlay' as const };
    return { attachmentId, endpoint: { network: overlay, addresses: ['10.0.1.9/24'], aliases } };
  }

  async detach(attachmentId: string): Promise<void> {
    this.known.delete(attachmentId);
    this.calls.push(`detach ${attachmentId}`);
  }
}
