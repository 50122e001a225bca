import { readFileIfExists } from '../../base/platform/files.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { formatRefusal } from '../../cluster/upgrade/messages.ts'
import { findBlockingPeers, probePeers } from '../../cluster/upgrade/peers.ts'

/**
 * Throws if this image was started without the upgrade check, and would split the cluster. The volume is
 * unchanged then, so the previous image still runs on it.
 */
export async function requireSafeUpgrade(paths: InstallPaths): Promise<void> {
  // Other starts must not wait for a silent peer.
  const hasServedClearText = /^port [1-9]/m.test(readFileIfExists(paths.redisConfig) ?? '')
  const blocking = hasServedClearText ? findBlockingPeers(await probePeers(paths)) : []
  if (blocking.length === 0) return
  process.stderr.write(formatRefusal(blocking, true))
  throw new Error('the upgrade was refused. Start the previous image again, or stop the other servers')
}
