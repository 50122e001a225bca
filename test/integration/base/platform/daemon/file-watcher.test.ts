import { mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { FileWatcher } from '../../../../../src/base/platform/daemon/file-watcher.ts'
import { replaceFile } from '../../../../../src/base/platform/files.ts'

let root: string
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'watch-'))
})
afterEach(() => rmSync(root, { recursive: true, force: true }))

/** Returns a function that makes a change, and expects the watcher to fire. No sweep hides a miss here. */
function watch(path: string) {
  const watcher = new FileWatcher(path)
  const wake = vi.fn()
  onTestFinished(watcher.subscribe(wake))
  return async (change: () => void) => {
    watcher.arm()
    wake.mockClear()
    change()
    await expect.poll(() => wake).toHaveBeenCalled()
  }
}

test('fires when a file is created with its directories, written, replaced and deleted', async () => {
  const path = join(root, 'etc/netq/netq.yml')
  const expectWakeUp = watch(path)
  await expectWakeUp(() => replaceFile(path, 'created'))
  await expectWakeUp(() => writeFileSync(path, 'written'))
  await expectWakeUp(() => replaceFile(path, 'replaced'))
  await expectWakeUp(() => writeFileSync(path, 'written to the new inode'))
  await expectWakeUp(() => rmSync(path))
})

test('fires when a renewal tool replaces a symlink in the middle of a chain', async () => {
  const installed = join(root, 'cert.pem')
  const live = join(root, 'live/cert.pem')
  for (const name of ['1.pem', '2.pem']) replaceFile(join(root, 'archive', name), name)
  mkdirSync(join(root, 'live'))
  symlinkSync('../archive/1.pem', live)
  symlinkSync(live, installed)
  const expectWakeUp = watch(installed)
  await expectWakeUp(() => {
    symlinkSync('../archive/2.pem', `${live}.new`)
    renameSync(`${live}.new`, live)
  })
  await expectWakeUp(() => writeFileSync(join(root, 'archive/2.pem'), 'renewed in place'))
})
