/** The response to `PUT /volume-archive` of the cluster API. */
export interface RestoredVolume {
  /** `NODE/NAME` */
  readonly Name: string;
  /** The slots that own the restored copy, as `service.slot`. */
  readonly Owners: readonly string[];
  readonly Warnings: readonly string[];
  /** The volume on that node that keeps the replaced files. */
  readonly KeptAs?: string | undefined;
}
