import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { PemFiles } from '../../src/cluster/pki/certificate-validation.ts'

const EC_KEY = 'ec -pkeyopt ec_paramgen_curve:prime256v1'

interface LeafOptions {
  /** The argument of `openssl req -newkey`. */
  readonly keyType?: string
  readonly days?: number
  readonly extensions?: readonly string[]
}

export interface IssuedCertificate extends PemFiles {
  /** The files, in which `certificate` is the leaf followed by the intermediate. */
  readonly certificatePath: string
  readonly keyPath: string
}

/** A company's CA, made with openssl: a root, and an intermediate that issues the certificates. */
export class TestCa {
  readonly rootPath: string
  readonly intermediate: string
  private readonly directory: string
  private count = 0

  constructor(directory: string) {
    mkdirSync(directory, { recursive: true })
    this.directory = directory
    this.rootPath = join(directory, 'root.crt')
    this.create('root', undefined, { days: 3650 })
    this.intermediate = this.create('intermediate', 'root', { days: 1000 })
  }

  /** @param names the value of subjectAltName; empty for none */
  issue(names: string, options: LeafOptions = {}): IssuedCertificate {
    const name = `leaf${++this.count}`
    const alternativeNames = names ? [`subjectAltName=${names}`] : []
    const extensions = ['basicConstraints=CA:false', ...alternativeNames, ...(options.extensions ?? [])]
    const certificate = this.create(name, 'intermediate', { ...options, extensions }) + this.intermediate
    const certificatePath = join(this.directory, `${name}.crt`)
    const keyPath = join(this.directory, `${name}.key`)
    writeFileSync(certificatePath, certificate)
    return { certificate, key: readFileSync(keyPath, 'utf8'), certificatePath, keyPath }
  }

  private create(name: string, issuer: string | undefined, options: LeafOptions): string {
    const { keyType = EC_KEY, days = 90, extensions = [] } = options
    const argv = [
      ...`req -x509 -nodes -newkey ${keyType} -days ${days} -subj /CN=${name} -keyout ${name}.key`.split(' '),
      ...(issuer ? ['-CA', `${issuer}.crt`, '-CAkey', `${issuer}.key`] : []),
      ...extensions.flatMap((extension) => ['-addext', extension]),
      ...['-out', `${name}.crt`],
    ]
    execFileSync('openssl', argv, { cwd: this.directory, stdio: 'pipe' })
    return readFileSync(join(this.directory, `${name}.crt`), 'utf8')
  }
}
