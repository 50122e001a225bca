import { once } from 'node:events'
import { chmodSync, chownSync, mkdirSync, rmSync } from 'node:fs'
import type { Server } from 'node:net'
import { dirname } from 'node:path'

/** A listening socket from systemd socket activation, whose unit sets the permissions. */
type SystemdSocket = { readonly fd: number } | undefined

/** Listens on a unix socket open to all users: systemd's, or else a new one that replaces any old file. */
export function listenOnPublicSocket(server: Server, path: string, activated?: SystemdSocket): Promise<void> {
  return listen(server, path, activated, () => chmodSync(path, 0o666))
}

/** Like listenOnPublicSocket, but only for root, this process's user and the group `gid`, if given. */
export function listenOnGroupSocket(
  server: Server,
  path: string,
  gid: number | undefined,
  activated?: SystemdSocket,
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
  activated: SystemdSocket,
  setPermissions: () => void,
): Promise<void> {
  if (activated) server.listen(activated)
  else {
    mkdirSync(dirname(path), { recursive: true })
    rmSync(path, { force: true })
    // `listen` creates the socket synchronously. The umask keeps it private until its mode is set.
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
