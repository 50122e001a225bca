import { once } from 'node:events'
import { chmodSync, chownSync, mkdirSync, rmSync } from 'node:fs'
import { connect, type Server } from 'node:net'
import { dirname } from 'node:path'

/** A listening socket from systemd socket activation, whose unit sets the permissions. */
type SystemdSocket = { readonly fd: number } | undefined

/** True if a process listens on this path, even one that is stopped or has a full backlog. */
export function isSocketInUse(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ path }, () => {
      socket.destroy()
      resolve(true)
    })
    socket.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'EAGAIN'))
  })
}

/**
 * Listens on a unix socket open to all users: systemd's, or else a new one that replaces a stale file.
 * Rejects if another process listens there, because replacing its socket would cut off its clients.
 */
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
    if (await isSocketInUse(path))
      throw new Error(`${path} is in use by another instance of this service; stop that one first`)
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
