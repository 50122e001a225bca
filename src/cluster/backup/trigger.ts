import { spawn } from 'node:child_process'
import { existsSync, unlinkSync } from 'node:fs'
import { join } from 'node:path'
import { buildContainerBackupCommand, isInContainer } from '../../base/platform/daemon/container.ts'
import { BUNDLE_DIR } from '../../base/platform/daemon/supervisor.ts'
import { hasSystemd } from '../../base/platform/daemon/systemd.ts'
import { replaceFile } from '../../base/platform/files.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'

/** The file whose presence makes the next cts-backup run create a backup even if none is due. */
const getRequestPath = (paths: InstallPaths) => join(paths.backupTempDir, 'asked-for')

/** Returns true, and clears the request, if a backup was requested since the last run. */
export function consumeBackupRequest(paths: InstallPaths): boolean {
  if (!existsSync(getRequestPath(paths))) return false
  unlinkSync(getRequestPath(paths))
  return true
}

/**
 * Runs cts-backup, through its systemd service if possible, because cts-auth may not write to the backup
 * directories. Resolves to whether it succeeded; its log has the details.
 */
export async function triggerBackup(paths: InstallPaths): Promise<boolean> {
  // This runs as root in the service user's directory, so it must not follow a symlink.
  replaceFile(getRequestPath(paths), '')
  const succeeded = await runBackup(paths)
  // A run that was already in progress has not seen the request.
  return succeeded && existsSync(getRequestPath(paths)) ? runBackup(paths) : succeeded
}

function buildBackupCommand(paths: InstallPaths): string[] {
  if (isInContainer(paths)) return buildContainerBackupCommand(paths)
  if (paths.root === '/' && hasSystemd()) return ['systemctl', 'start', 'cts-backup.service']
  return [process.execPath, join(BUNDLE_DIR, 'cts-backup.js'), '--due']
}

function runBackup(paths: InstallPaths): Promise<boolean> {
  const [command = '', ...rest] = buildBackupCommand(paths)
  return new Promise((resolve, reject) => {
    const env = { ...process.env, NETQ_ROOT: paths.root }
    const child = spawn(command, rest, { env, stdio: 'ignore' })
    child.once('error', reject)
    child.once('exit', (code) => resolve(code === 0))
  })
}
