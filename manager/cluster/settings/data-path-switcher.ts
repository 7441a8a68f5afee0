import { modeInEffect, sendsEncrypted } from '../../../common/cluster/data-path.ts';
import {
  CLUSTER,
  type Controller,
  type ControllerComponents,
  type Key,
} from '../../controller/controller.ts';
import { advanceDataPath, isSwitching } from '../../model/networks/data-path.ts';
import type { ReadTx, StoreChange } from '../../store/types.ts';

/** Leads the nodes to the data path of the cluster's spec, one step at a time. */
export class DataPathSwitcher implements Controller {
  readonly name = 'data-path';
  readonly #components: ControllerComponents;

  constructor(components: ControllerComponents) {
    this.#components = components;
  }

  initialKeys(): Key[] {
    return [CLUSTER];
  }

  keysOf({ kind }: StoreChange, tx: ReadTx): Key[] {
    if (kind !== 'cluster' && kind !== 'node') return [];
    const [cluster] = tx.all('cluster');
    return cluster && isSwitching(cluster) ? [CLUSTER] : [];
  }

  async reconcile(): Promise<void> {
    const { store, logger } = this.#components;
    const advanced = (tx: ReadTx) => {
      const [cluster] = tx.all('cluster');
      const dataPath = cluster && advanceDataPath(tx, cluster);
      return dataPath && { ...cluster, dataPath };
    };
    if (!store.view(advanced)) return;
    const written = await store.update((tx) => {
      const cluster = advanced(tx);
      if (cluster) tx.update('cluster', cluster);
      return cluster?.dataPath;
    });
    if (!written || written.isSwitching) return;
    const { isFiltered, encryption } = modeInEffect(written);
    const isEncrypted = sendsEncrypted(encryption);
    logger.info({ isFiltered, isEncrypted }, 'all nodes have switched their data path');
  }
}
