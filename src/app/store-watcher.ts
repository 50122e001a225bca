import { requireServiceSecrets } from '../base/config/secrets.ts'
import type { DaemonDeps } from '../base/platform/daemon/daemon.ts'
import { StoreWatcher } from '../store/client/store-watcher.ts'

/** Starts the one StoreWatcher of a daemon, which ends with it. */
export function startStoreWatcher({
  paths,
  log,
  shutdownHooks,
}: Pick<DaemonDeps, 'paths' | 'log' | 'shutdownHooks'>): StoreWatcher {
  const watcher = new StoreWatcher({ paths, secrets: () => requireServiceSecrets(paths) }, log)
  shutdownHooks.add('store watch', () => watcher.close())
  return watcher
}
