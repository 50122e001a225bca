import { execFileSync } from 'node:child_process'
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { attempt } from '../../base/attempt.ts'
import { readUserTextIfExists } from '../../base/config/text-decoding.ts'
import { listConfigFiles } from '../../base/config/yaml-files.ts'
import { parseYamlFile } from '../../base/config/yaml-validation.ts'
import { commitTempFile, readFileIfExists } from '../../base/platform/files.ts'
import { collectSupportFiles, type SupportContext } from './collect.ts'
import { SecretRedactor } from './redact.ts'

/**
 * Collects the support files, redacts secrets and packs them into one archive. On a file system error it
 * rejects and leaves nothing behind.
 * @param name the server's name, for the archive's file name
 * @returns the path of the archive
 */
export async function createSupportArchive(context: SupportContext, name: string): Promise<string> {
  const { paths } = context
  const redactor = new SecretRedactor(context.secrets)
  for (const path of listConfigFiles(paths)) {
    // A file in another encoding is left out of the archive, but a log may hold its secrets.
    const text = attempt(() => readUserTextIfExists(path), undefined) ?? readFileIfExists(path) ?? ''
    const parsed = await parseYamlFile(path, text).catch(() => undefined)
    if (parsed) redactor.learnFrom(parsed.value)
    else redactor.learnFromText(text)
  }
  const time = new Date().toISOString().slice(0, 19).replace(/[-:]/g, '').replace('T', '_')
  // tar and scp take a file name with a colon for a remote file.
  const title = `cts-support_${name.replaceAll(':', '-')}_${time}`
  mkdirSync(paths.support, { recursive: true, mode: 0o750 })
  const tempDir = mkdtempSync(join(paths.support, '.making-'))
  try {
    for (const { path, text } of await collectSupportFiles(context)) {
      const target = join(tempDir, title, path)
      mkdirSync(dirname(target), { recursive: true, mode: 0o750 })
      writeFileSync(target, redactor.redact(text), { mode: 0o640 })
    }
    const archive = join(paths.support, `${title}.tar.gz`)
    const tempArchive = join(tempDir, 'archive')
    execFileSync('tar', ['-czf', tempArchive, '-C', tempDir, title], { stdio: 'pipe' })
    chmodSync(tempArchive, 0o640)
    commitTempFile(tempArchive, archive)
    return archive
  } finally {
    rmSync(tempDir, { recursive: true, force: true })
  }
}
