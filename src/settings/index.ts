/**
 * All settings, in the order of the help and of the configuration file, in which a section may refer to those
 * before it. After a change, run `npm run docs`, which rewrites the files `*.generated.ts`.
 */
export const SETTING_NAMES: readonly string[] = [
  'read-access',
  'probes',
  'flow-learning',
  'passive-loss',
  'enrollment',
  'limits',
  'labels',
  'intent',
  'devices',
  'notifier',
  'api-tokens',
  'backup-recipients',
  'snapshots',
  'acceptances',
  'validations',
  'sites',
  'thresholds',
  'blueprint',
  'custom-checks',
  'audit-syslog',
  'sso',
  'changes',
]
