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
import { openUntrustedFile, readFileIfExists, replaceFile } from '../../../src/platform/files.ts'
import { skip } from '../../setup/skip.ts'
import { mountSmallDisk } from '../../support/small-disk.ts'
import { until } from '../../support/until.ts'

let folder: string
beforeEach(() => {
  const mine = mkdtempSync(join(tmpdir(), 'f-'))
  folder = mine
  onTestFinished(() => rmSync(mine, { recursive: true, force: true }))
})

/** Fills the disk of the folder but for so many bytes. */
function fillUpTo(bytes: number): void {
  writeFileSync(join(folder, 'room'), Buffer.alloc(bytes))
  try {
    writeFileSync(join(folder, 'ballast'), Buffer.alloc(1 << 20))
  } catch {
    // As much as there was room for.
  }
  rmSync(join(folder, 'room'))
}

describe('replacing a file', () => {
  it('makes it and the folders that it is in, with the mode that is given, and leaves nothing beside it', () => {
    const path = join(folder, 'a/b')
    const umask = process.umask(0o077)
    onTestFinished(() => void process.umask(umask))
    replaceFile(path, 'one', 0o600)
    replaceFile(path, 'two', 0o640)
    expect(readFileSync(path, 'utf8')).toBe('two')
    expect(statSync(path).mode & 0o777).toBe(0o640)
    expect(readdirSync(join(folder, 'a'))).toEqual(['b'])
  })

  it('has the text on the disk before it takes the name, and the name after: no test can cut the power', () => {
    const done: string[] = []
    const { fsyncSync, renameSync } = fs
    vi.spyOn(fs, 'fsyncSync').mockImplementation((file) => {
      done.push(fs.fstatSync(file).isDirectory() ? 'folder' : `${fs.fstatSync(file).size} bytes`)
      fsyncSync(file)
    })
    vi.spyOn(fs, 'renameSync').mockImplementation((from, to) => {
      done.push('name')
      renameSync(from, to)
    })
    syncBuiltinESMExports()
    onTestFinished(() => {
      vi.restoreAllMocks()
      syncBuiltinESMExports()
    })
    replaceFile(join(folder, 'file'), 'one')
    expect(done).toEqual(['3 bytes', 'name', 'folder'])
  })

  it('removes what a killed writer has left, and not what another one writes now', () => {
    const path = join(folder, 'file')
    const names = ['file.0123456789abcdef.new', 'file.mine.new', 'file.fedcba9876543210.new']
    for (const name of names) writeFileSync(join(folder, name), 'secret')
    for (const name of names.slice(0, 2)) utimesSync(join(folder, name), 0, 0)
    replaceFile(path, 'one')
    expect(readdirSync(folder).sort()).toEqual(['file', ...names.slice(1)].sort())
  })

  it('leaves it to whom it belongs, or gives it to whom it is to belong', () => {
    if (process.getuid?.() !== 0) skip('giving a file to another user needs root')
    const path = join(folder, 'file')
    writeFileSync(path, 'one')
    chownSync(path, 12_345, 12_346)
    replaceFile(path, 'two')
    expect(readFileSync(path, 'utf8')).toBe('two')
    expect(statSync(path)).toMatchObject({ uid: 12_345, gid: 12_346 })
    replaceFile(path, 'three', 0o600, { uid: 0, gid: 12_347 })
    expect(statSync(path)).toMatchObject({ uid: 0, gid: 12_347 })
  })

  it.each([0, 8192])(
    'on a disk with room for %d bytes leaves the old text, and nothing beside it',
    (room) => {
      mountSmallDisk(folder, '64k')
      const path = join(folder, 'file')
      const old = 'old\n'.repeat(2500)
      replaceFile(path, old)
      fillUpTo(room)
      expect(() => replaceFile(path, 'new\n'.repeat(2500))).toThrow(/ENOSPC/)
      expect(readFileSync(path, 'utf8')).toBe(old)
      expect(readdirSync(folder).sort()).toEqual(['ballast', 'file'])
      rmSync(join(folder, 'ballast'))
      replaceFile(path, 'new')
      expect(readFileSync(path, 'utf8')).toBe('new')
    },
  )

  it('does not write where a link leads that somebody put in its way', () => {
    const [path, victim] = [join(folder, 'file'), join(folder, 'victim')]
    writeFileSync(victim, 'mine')
    symlinkSync(victim, path)
    replaceFile(path, 'text')
    expect(readFileSync(victim, 'utf8')).toBe('mine')
    expect(lstatSync(path).isFile()).toBe(true)
  })

  it('writes under a name first that nobody can know before', async () => {
    const names = new Set<string>()
    const watcher = watch(folder, (_, name) => names.add(name!))
    onTestFinished(() => watcher.close())
    for (const text of ['one', 'two', 'three']) replaceFile(join(folder, 'file'), text)
    replaceFile(join(folder, 'last'), 'text')
    await until('all is seen', () => names.has('last'))
    const fresh = [...names].filter((name) => name.startsWith('file.'))
    expect(fresh.length).toBe(3)
    for (const name of fresh) expect(name).toMatch(/^file\.[0-9a-f]{16}\.new$/)
  })

  it('does not take the place of a folder, and says what to do', () => {
    const path = join(folder, 'file')
    mkdirSync(join(path, 'inside'), { recursive: true })
    for (const call of [() => replaceFile(path, 'text'), () => readFileIfExists(path)])
      expect(call).toThrow(`${path} is no file, and one belongs there. It was left as it is: move it away`)
    expect(readdirSync(folder)).toEqual(['file'])
    expect(readdirSync(path)).toEqual(['inside'])
  })
})

describe('reading in a folder of another user', () => {
  it('waits for no pipe, and reads where no link leads', () => {
    const [own, theirs] = [join(folder, 'own'), join(folder, 'theirs')]
    for (const one of [own, theirs]) mkdirSync(one)
    writeFileSync(join(own, 'secret'), 'secret')
    writeFileSync(join(theirs, 'file'), 'text')
    symlinkSync(join(own, 'secret'), join(theirs, 'link'))
    symlinkSync(own, join(folder, 'linked'))
    execFileSync('mkfifo', [join(theirs, 'pipe')])
    const file = openUntrustedFile(join(theirs, 'file'))
    expect(readFileSync(file, 'utf8')).toBe('text')
    closeSync(file)
    expect(() => openUntrustedFile(join(theirs, 'link'))).toThrow(/ELOOP/)
    expect(() => openUntrustedFile(join(folder, 'linked', 'secret'), true)).toThrow(/ENOTDIR|ELOOP/)
    for (const call of [openUntrustedFile, readFileIfExists]) {
      expect(() => call(join(theirs, 'pipe'))).toThrow(/pipe is no file/)
      expect(() => call(theirs)).toThrow(/theirs is no file/)
    }
  })
})

it('nobody else renames a file into its place: that alone is undone by a power loss', () => {
  const source = join(import.meta.dirname, '../../../src')
  const files = readdirSync(source, { recursive: true, encoding: 'utf8' }).filter((name) =>
    name.endsWith('.ts'),
  )
  const renaming = files.filter((name) => /\brename(Sync)?\(/.test(readFileSync(join(source, name), 'utf8')))
  // A lock is of one boot only, a damaged file is put aside again; the other two sync what they have moved.
  expect(renaming.sort()).toEqual([
    'history/maintenance/recover.ts',
    'platform/files.ts',
    'platform/lock.ts',
    'server/backup/create.ts',
    'server/redis/data-directory.ts',
  ])
})
