import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { type APIRequestContext, type Page, request } from 'playwright-core'
import { TestCa } from './test-ca.ts'
import { until } from './until.ts'

const PROGRAM = '/usr/bin/glewlwyd'
const SHARE = '/usr/share/glewlwyd'
const SCHEMA = '/usr/share/dbconfig-common/data/glewlwyd/install/sqlite3'
const PORT = 4593
const USER_PASSWORD = 'correct-horse'
const MIME_TYPES = { html: 'text/html', css: 'text/css', js: 'text/javascript', json: 'application/json' }

export const hasGlewlwyd = existsSync(PROGRAM)

/** Debian's OpenID Connect provider, with HTTPS and a database of its own, on a loopback address. */
export class Glewlwyd {
  readonly origin: string
  readonly issuer: string
  readonly ca: TestCa
  private readonly directory: string
  private readonly address: string
  private child: ChildProcess | undefined
  private api: APIRequestContext | undefined

  constructor(directory: string, address: string) {
    mkdirSync(directory, { recursive: true })
    this.directory = directory
    this.address = address
    this.origin = `https://${address}:${PORT}`
    this.issuer = `${this.origin}/api/oidc`
    this.ca = new TestCa(join(directory, 'ca'))
  }

  /** The claim `groups` is in every ID token. `teams` has the same values, where the client asks for it. */
  async start(): Promise<void> {
    this.child = spawn(PROGRAM, ['--config-file', this.writeFiles()], { stdio: 'ignore' })
    this.api = await request.newContext({ baseURL: this.origin, ignoreHTTPSErrors: true })
    // The account that the schema creates.
    const admin = { username: 'admin', password: 'password' }
    await until('glewlwyd responds', () => this.send('POST', 'auth', admin).then(() => true))
    const { privateKey: key, publicKey: cert } = generateKeyPairSync('rsa', {
      modulusLength: 2048,
      privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
      publicKeyEncoding: { type: 'spki', format: 'pem' },
    })
    const parameters = {
      ...{ iss: this.issuer, 'jwt-type': 'rsa', 'jwt-key-size': '256', key, cert, 'jwks-show': true },
      ...{ 'access-token-duration': 3600, 'refresh-token-duration': 3600, 'code-duration': 600 },
      ...{ 'auth-type-code-enabled': true, 'pkce-allowed': true, 'pkce-required': true },
      ...{ 'allowed-scope': ['openid'], 'subject-type': 'public' },
      claims: [
        { name: 'preferred_username', 'user-property': 'username', type: 'string', mandatory: true },
        { name: 'groups', 'user-property': 'groups', type: 'string', mandatory: true },
        { name: 'teams', 'user-property': 'groups', type: 'string', 'on-demand': true },
      ],
    }
    await this.send('POST', 'mod/plugin', { module: 'oidc', name: 'oidc', display_name: 'OIDC', parameters })
  }

  addUser(username: string, groups: readonly string[]): Promise<void> {
    const scope = ['openid', 'g_profile']
    return this.send('POST', 'user', { username, password: USER_PASSWORD, enabled: true, scope, groups })
  }

  /** @param method how the client must authenticate, such as `client_secret_basic` */
  addClient(id: string, method: string, secret: string, redirectUris: readonly string[]): Promise<void> {
    return this.send('POST', 'client', {
      ...{ client_id: id, name: id, enabled: true, scope: [], authorization_type: ['code'] },
      ...{ redirect_uri: redirectUris, token_endpoint_auth_method: [method] },
      ...(method === 'none' ? { confidential: false } : { confidential: true, client_secret: secret }),
    })
  }

  /** Fills in the provider's own login page, and continues to the client. */
  async logIn(page: Page, username: string): Promise<void> {
    await page.locator('#username').fill(username)
    await page.locator('#password').fill(USER_PASSWORD)
    await page.locator('#loginbut').click()
    await page.getByRole('button', { name: 'Continue' }).click()
  }

  async stop(): Promise<void> {
    await this.api?.dispose()
    if (this.child?.kill('SIGKILL')) await once(this.child, 'exit')
  }

  private async send(method: string, path: string, data: object): Promise<void> {
    const response = await this.api!.fetch(`/api/${path}/`, { method, data })
    if (!response.ok()) throw new Error(`${path}: ${response.status()} ${await response.text()}`)
  }

  /** Returns the path of the configuration file. */
  private writeFiles(): string {
    const database = join(this.directory, 'db')
    const webapp = join(this.directory, 'webapp')
    const config = join(this.directory, 'conf')
    const db = new DatabaseSync(database)
    db.exec(`BEGIN; ${readFileSync(SCHEMA, 'utf8')}; COMMIT`)
    db.exec(`UPDATE g_user_module_instance SET gumi_parameters = json_set(gumi_parameters,
      '$."data-format".groups', json('{"multiple":true,"read":true,"write":true}'))`)
    db.close()
    // It serves no symbolic links, and the package's config.json is a directory.
    execFileSync('cp', ['-rL', join(SHARE, 'webapp'), webapp])
    rmSync(join(webapp, 'config.json'), { recursive: true })
    copyFileSync(join(SHARE, 'templates/config.json'), join(webapp, 'config.json'))
    const { certificatePath, keyPath } = this.ca.issue(`IP:${this.address}`)
    const settings = {
      ...{ port: PORT, bind_address: this.address, external_url: this.origin, api_prefix: 'api' },
      ...{ login_url: 'login.html', static_files_path: `${webapp}/`, cookie_secure: 1 },
      ...{ log_mode: 'file', log_level: 'DEBUG', log_file: join(this.directory, 'log') },
      ...{ admin_scope: 'g_admin', profile_scope: 'g_profile', hash_algorithm: 'SHA512' },
      user_module_path: '/usr/lib/glewlwyd/user',
      client_module_path: '/usr/lib/glewlwyd/client',
      user_auth_scheme_module_path: '/usr/lib/glewlwyd/scheme',
      plugin_module_path: '/usr/lib/glewlwyd/plugin',
      use_secure_connection: true,
      secure_connection_key_file: keyPath,
      secure_connection_pem_file: certificatePath,
    }
    const types = Object.entries(MIME_TYPES).map(
      ([name, type]) => `{extension=".${name}"; mime_type="${type}"}`,
    )
    const lines = [
      ...Object.entries(settings).map(([name, value]) => `${name}=${JSON.stringify(value)}`),
      `database={type="sqlite3"; path="${database}"}`,
      `static_files_mime_types=(${types.join(', ')})`,
    ]
    writeFileSync(config, `${lines.join('\n')}\n`)
    return config
  }
}
