import { repairSecretsKey } from '../../base/config/secrets-key.ts'
import { startLoop } from '../../base/platform/daemon/daemon.ts'
import { FileWatcher } from '../../base/platform/daemon/file-watcher.ts'
import { ClearTextRewriter } from '../../cluster/backup/clear-text-rewrite.ts'
import type { StoreWatcher } from '../../store/client/store-watcher.ts'
import type { ControlLoop } from './control-loop.ts'
import type { ClusterDaemonDeps } from './local-server.ts'

/** Starts the loops that keep the secrets key in place, and clear text out of the store's files. */
export function startSecretLoops(
  deps: ClusterDaemonDeps,
  { local, controller }: ControlLoop,
  store: StoreWatcher,
): void {
  const { paths, log } = deps
  const repairKey = async () => {
    repairSecretsKey(paths, controller.secrets.secretsKey, log.warning)
    return Infinity
  }
  startLoop(deps, 'secrets key', repairKey, { triggers: [new FileWatcher(paths.secretsKey)] })
  const rewriter = new ClearTextRewriter(
    async () => ({ redis: await local.redisWithLongTimeout(), prefix: controller.secrets.prefix }),
    paths.redisData,
  )
  // Without keys, it fires when Redis restarts or gets another store.
  startLoop(deps, 'append-only file rewrite', () => rewriter.poll(), { triggers: [store.watch(() => [])] })
}
