// The browser loads this file, so it must not import the tables.

/**
 * The per-host and cluster-wide limits of `netq config ts set limit <name> <amount>`. The defaults are
 * generous, since they only guard against broken or malicious agents. `of` and `unit` appear in JSON output.
 */
export const LIMIT_DEFINITIONS = {
  /** Deleting a whole table, as an empty full sync does, blocks the master for 4 µs per row. */
  rows: { label: 'Rows per node', amount: 250_000, of: 'a host', unit: '' },
  tables: { label: 'Tables per node', amount: 64, of: 'a host', unit: '' },
  /** Redis memory used by the host's rows. */
  mebibytes: { label: 'Memory per node, in MiB', amount: 256, of: 'a host', unit: '' },
  /** Allows a burst of one minute's worth. A row counts once per KiB. */
  changes: { label: 'Changes per node and second', amount: 10_000, of: 'a host', unit: 'a second' },
  hosts: { label: 'Nodes in the cluster', amount: 5000, of: 'all', unit: '' },
  'new-hosts': { label: 'New nodes per minute', amount: 200, of: 'all', unit: 'a minute' },
  /** The retention of the change log, if memory allows. */
  'log-minutes': { label: 'Minutes of change log, at least', amount: 30, of: 'all', unit: '' },
  /** The retention of the history on each server, if disk space allows. */
  'past-days': { label: 'Days of history', amount: 30, of: 'all', unit: '' },
  /** The size of the history. It is also capped at a third of the disk, which is usually less. */
  'past-gigabytes': { label: 'Gigabytes of history', amount: 3000, of: 'all', unit: '' },
  /**
   * The audit log's retention if `past-days` is shorter. It is stored with the log (store/lua/limits.lua), so
   * that no configuration file or restore can lower it.
   */
  'audit-days': { label: 'Days of audit log', amount: 30, of: 'all', unit: '' },
} as const

/** The CLI spelling of a limit: `past-days`, the stored and sent name, is typed as `history-days`. */
export const toLimitCliName = (name: string) => name.replace(/^past-/, 'history-')
