import { once } from 'node:events'
import { chmodSync, chownSync, mkdirSync, rmSync } from 'node:fs'
import type { Server } from 'node:net'
import { dirname } from 'node:path'

/** A listening socket that systemd opened, and whose users it has chosen; undefined where it did not. */
type ActivationSocket = { readonly fd: number } | undefined

/**
 * Listens on the unix socket of this path, to which every user may connect: on systemd's, if it passed one,
 * else on one that is made here in place of what was there. Rejects with what the system says if it cannot.
 */
export function listenOnPublicSocket(
  server: Server,
  path: string,
  activated?: ActivationSocket,
): Promise<void> {
  return listen(server, path, activated, () => chmodSync(path, 0o666))
}

/**
 * The same for root, for the user that this process runs as and for the members of a group.
 * @param gid its number; undefined: no group
 */
export function listenOnGroupSocket(
  server: Server,
  path: string,
  gid: number | undefined,
  activated?: ActivationSocket,
): Promise<void> {
  return listen(server, path, activated, () => {
    if (gid === undefined) return
    chownSync(path, -1, gid)
    chmodSync(path, 0o660)
  })
}

async function listen(
  server: Server,
  path: string,
  activated: ActivationSocket,
  setPermissions: () => void,
): Promise<void> {
  if (activated) server.listen(activated)
  else {
    mkdirSync(dirname(path), { recursive: true })
    rmSync(path, { force: true })
    // It is made at once, and is this user's alone until its mode says otherwise.
    const umask = process.umask(0o177)
    try {
      server.listen(path)
    } finally {
      process.umask(umask)
    }
  }
  await once(server, 'listening')
  if (!activated) setPermissions()
}
