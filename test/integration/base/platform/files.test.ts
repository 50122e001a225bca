import { execFileSync } from 'node:child_process'
import fs, {
  chownSync,
  closeSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  watch,
  writeFileSync,
} from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { openUntrustedFile, readFileIfExists, replaceFile } from '../../../../src/base/platform/files.ts'
import { skip } from '../../../setup/skip.ts'
import { mountSmallDisk } from '../../../support/small-disk.ts'
import { until } from '../../../support/until.ts'

let directory: string
beforeEach(() => {
  const created = mkdtempSync(join(tmpdir(), 'f-'))
  directory = created
  onTestFinished(() => rmSync(created, { recursive: true, force: true }))
})

/** Fills the test disk until only `bytes` are free. */
function fillUpTo(bytes: number): void {
  writeFileSync(join(directory, 'room'), Buffer.alloc(bytes))
  try {
    writeFileSync(join(directory, 'ballast'), Buffer.alloc(1 << 20))
  } catch {
    // ENOSPC is expected.
  }
  rmSync(join(directory, 'room'))
}

describe('replaceFile', () => {
  it('creates the file and its parents with the given mode and leaves no temp file', () => {
    const path = join(directory, 'a/b')
    const umask = process.umask(0o077)
    onTestFinished(() => void process.umask(umask))
    replaceFile(path, 'one', 0o600)
    replaceFile(path, 'two', 0o640)
    expect(readFileSync(path, 'utf8')).toBe('two')
    expect(statSync(path).mode & 0o777).toBe(0o640)
    expect(readdirSync(join(directory, 'a'))).toEqual(['b'])
  })

  it('syncs the file before the rename and the directory after it', () => {
    const calls: string[] = []
    const { fsyncSync, renameSync } = fs
    vi.spyOn(fs, 'fsyncSync').mockImplementation((file) => {
      calls.push(fs.fstatSync(file).isDirectory() ? 'folder' : `${fs.fstatSync(file).size} bytes`)
      fsyncSync(file)
    })
    vi.spyOn(fs, 'renameSync').mockImplementation((from, to) => {
      calls.push('name')
      renameSync(from, to)
    })
    syncBuiltinESMExports()
    onTestFinished(() => {
      vi.restoreAllMocks()
      syncBuiltinESMExports()
    })
    replaceFile(join(directory, 'file'), 'one')
    expect(calls).toEqual(['3 bytes', 'name', 'folder'])
  })

  it('removes stale temp files but not those of a concurrent writer', () => {
    const path = join(directory, 'file')
    const names = ['file.0123456789abcdef.new', 'file.mine.new', 'file.fedcba9876543210.new']
    for (const name of names) writeFileSync(join(directory, name), 'secret')
    for (const name of names.slice(0, 2)) utimesSync(join(directory, name), 0, 0)
    replaceFile(path, 'one')
    expect(readdirSync(directory).sort()).toEqual(['file', ...names.slice(1)].sort())
  })

  it('preserves the owner unless another is given', () => {
    if (process.getuid?.() !== 0) skip('giving a file to another user needs root')
    const path = join(directory, 'file')
    writeFileSync(path, 'one')
    chownSync(path, 12_345, 12_346)
    replaceFile(path, 'two')
    expect(readFileSync(path, 'utf8')).toBe('two')
    expect(statSync(path)).toMatchObject({ uid: 12_345, gid: 12_346 })
    replaceFile(path, 'three', 0o600, { uid: 0, gid: 12_347 })
    expect(statSync(path)).toMatchObject({ uid: 0, gid: 12_347 })
  })

  it.each([0, 8192])('keeps the old content and leaves no temp file with %d bytes free', (freeBytes) => {
    mountSmallDisk(directory, '64k')
    const path = join(directory, 'file')
    const old = 'old\n'.repeat(2500)
    replaceFile(path, old)
    fillUpTo(freeBytes)
    expect(() => replaceFile(path, 'new\n'.repeat(2500))).toThrow(/ENOSPC/)
    expect(readFileSync(path, 'utf8')).toBe(old)
    expect(readdirSync(directory).sort()).toEqual(['ballast', 'file'])
    rmSync(join(directory, 'ballast'))
    replaceFile(path, 'new')
    expect(readFileSync(path, 'utf8')).toBe('new')
  })

  it('does not follow a planted symlink', () => {
    const path = join(directory, 'file')
    const victim = join(directory, 'victim')
    writeFileSync(victim, 'mine')
    symlinkSync(victim, path)
    replaceFile(path, 'text')
    expect(readFileSync(victim, 'utf8')).toBe('mine')
    expect(lstatSync(path).isFile()).toBe(true)
  })

  it('uses an unpredictable temp name', async () => {
    const names = new Set<string>()
    const watcher = watch(directory, (_, name) => names.add(name!))
    onTestFinished(() => watcher.close())
    for (const text of ['one', 'two', 'three']) replaceFile(join(directory, 'file'), text)
    replaceFile(join(directory, 'last'), 'text')
    await until('all events have arrived', () => names.has('last'))
    const tempNames = [...names].filter((name) => name.startsWith('file.'))
    expect(tempNames.length).toBe(3)
    for (const name of tempNames) expect(name).toMatch(/^file\.[0-9a-f]{16}\.new$/)
  })

  it('refuses to replace a directory and explains what to do', () => {
    const path = join(directory, 'file')
    mkdirSync(join(path, 'inside'), { recursive: true })
    for (const call of [() => replaceFile(path, 'text'), () => readFileIfExists(path)])
      expect(call).toThrow(`${path} is not a regular file. It was left unchanged: move it elsewhere`)
    expect(readdirSync(directory)).toEqual(['file'])
    expect(readdirSync(path)).toEqual(['inside'])
  })
})

describe('openUntrustedFile', () => {
  it('rejects FIFOs and symlinks', () => {
    const trusted = join(directory, 'trusted')
    const untrusted = join(directory, 'untrusted')
    for (const path of [trusted, untrusted]) mkdirSync(path)
    writeFileSync(join(trusted, 'secret'), 'secret')
    writeFileSync(join(untrusted, 'file'), 'text')
    symlinkSync(join(trusted, 'secret'), join(untrusted, 'link'))
    symlinkSync(trusted, join(directory, 'linked'))
    execFileSync('mkfifo', [join(untrusted, 'pipe')])
    const file = openUntrustedFile(join(untrusted, 'file'))
    expect(readFileSync(file, 'utf8')).toBe('text')
    closeSync(file)
    expect(() => openUntrustedFile(join(untrusted, 'link'))).toThrow(/ELOOP/)
    expect(() => openUntrustedFile(join(directory, 'linked', 'secret'), true)).toThrow(/ENOTDIR|ELOOP/)
    for (const call of [openUntrustedFile, readFileIfExists]) {
      expect(() => call(join(untrusted, 'pipe'))).toThrow(/pipe is not a regular file/)
      expect(() => call(untrusted)).toThrow(/untrusted is not a regular file/)
    }
  })
})

it('only known modules rename files, because an unsynced rename is undone by a power loss', () => {
  const source = join(import.meta.dirname, '../../../../src')
  const files = readdirSync(source, { recursive: true, encoding: 'utf8' }).filter((name) =>
    name.endsWith('.ts'),
  )
  const renaming = files.filter((name) => /\brename(Sync)?\(/.test(readFileSync(join(source, name), 'utf8')))
  // A lock lasts for one boot, a corrupt file would be quarantined again, and the others sync their
  // renames.
  expect(renaming.sort()).toEqual([
    'base/platform/files.ts',
    'base/platform/lock.ts',
    'cluster/backup/create.ts',
    'cluster/redis/data-directory.ts',
    'history/storage/corruption-recovery.ts',
    'notifier/state-file.ts',
  ])
})
