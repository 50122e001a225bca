import { type ChildProcess, spawn } from 'node:child_process'
import { generateKeyPairSync, randomUUID } from 'node:crypto'
import { closeSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expectSuccess } from '../cluster/form.ts'
import { spawnCommand } from '../cluster/run-cli.ts'
import { endChild, hasEnded } from '../util/child.ts'
import { until } from '../util/until.ts'
import { ensureKubernetesProgram } from './programs.ts'

const START_TIMEOUT_MS = 180_000

/** kube-apiserver and its etcd, on one host of a lab network. No controller runs. */
export class ApiServer {
  readonly url: string
  readonly token = randomUUID()
  private readonly folder: string
  private readonly address: string
  private readonly inside: readonly string[]
  private readonly children: ChildProcess[] = []

  /** @param inside the command prefix that enters the namespace that has `address` */
  constructor(folder: string, address: string, inside: readonly string[]) {
    this.folder = folder
    this.address = address
    this.inside = inside
    this.url = `https://${address}:6443`
  }

  get kubeconfig(): string {
    return JSON.stringify({
      apiVersion: 'v1',
      kind: 'Config',
      clusters: [{ name: 'lab', cluster: { server: this.url, 'insecure-skip-tls-verify': true } }],
      users: [{ name: 'lab', user: { token: this.token } }],
      contexts: [{ name: 'lab', context: { cluster: 'lab', user: 'lab' } }],
      'current-context': 'lab',
    })
  }

  async start(): Promise<void> {
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
    mkdirSync(this.folder, { recursive: true })
    writeFileSync(join(this.folder, 'key'), privateKey.export({ type: 'pkcs1', format: 'pem' }))
    writeFileSync(join(this.folder, 'tokens'), `${this.token},admin,1,system:masters\n`)
    this.startProgram('etcd', ['--data-dir=etcd'])
    this.startProgram('kube-apiserver', [
      '--etcd-servers=http://127.0.0.1:2379',
      `--advertise-address=${this.address}`,
      '--service-cluster-ip-range=10.96.0.0/16',
      '--cert-dir=.',
      '--token-auth-file=tokens',
      '--service-account-key-file=key',
      '--service-account-signing-key-file=key',
      '--service-account-issuer=https://localhost',
    ])
    const hasFailed = () => this.children.some(hasEnded)
    const isReady = async () => (await this.request('GET', '/readyz')) === 'ok'
    await until('the API server is ready', () => hasFailed() || isReady(), START_TIMEOUT_MS)
    if (hasFailed())
      throw new Error(
        `the API server exited:\n${readFileSync(join(this.folder, 'log'), 'utf8').slice(-2000)}`,
      )
  }

  /** Returns the body of the response. Rejects if the request fails. */
  request(method: 'GET' | 'POST' | 'PATCH' | 'DELETE', path: string, body?: object): Promise<string> {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json'
    const curl = ['curl', '-sSk', '--fail-with-body', '--oauth2-bearer', this.token, '-X', method]
    const data = body ? ['-H', `Content-Type: ${type}`, '-d', JSON.stringify(body)] : []
    const argv = [...this.inside, ...curl, ...data, this.url + path]
    return expectSuccess(spawnCommand(argv, { PATH: process.env.PATH }).done)
  }

  async stop(): Promise<void> {
    await Promise.all(this.children.map((child) => endChild(child)))
  }

  private startProgram(name: string, options: readonly string[]): void {
    const [command = '', ...args] = [...this.inside, ensureKubernetesProgram(name), ...options]
    const log = openSync(join(this.folder, 'log'), 'a')
    const env = { PATH: process.env.PATH }
    this.children.push(spawn(command, args, { cwd: this.folder, env, stdio: ['ignore', log, log] }))
    closeSync(log)
  }
}
