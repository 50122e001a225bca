import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { endChild } from '../../lab/util/child.ts'
import { skip } from '../setup/skip.ts'
import { freshAddresses } from './addresses.ts'
import { until } from './until.ts'

const RSYSLOGD = '/usr/sbin/rsyslogd'
export const RSYSLOG_PORTS = { udp: 5514, tcp: 5515, tls: 6514 }
export const RSYSLOG_NAME = 'logs.example.net'

/** A message as rsyslog parsed it. */
export interface ReceivedMessage {
  readonly input: keyof typeof RSYSLOG_PORTS
  readonly priority: string
  readonly app: string
  readonly data: string
  readonly text: string
}

/** A real rsyslog on loopback, with UDP, TCP and TLS inputs and a certificate from a CA of its own. */
export class TestRsyslog {
  readonly address = freshAddresses()[0]
  private readonly directory = mkdtempSync(join(tmpdir(), 'rsyslog-'))
  readonly caFile = join(this.directory, 'ca.crt')
  /** The certificate of a CA that did not sign rsyslog's. */
  readonly otherCaFile = join(this.directory, 'other.crt')
  private child: ChildProcess | undefined

  constructor() {
    const createCertificate = (name: string, ...options: string[]) =>
      execFileSync(
        'openssl',
        [
          ...['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-days', '2'],
          ...['-subj', `/CN=${name}`, '-keyout', `${name}.key`, '-out', `${name}.crt`, ...options],
        ],
        { cwd: this.directory, stdio: 'ignore' },
      )
    createCertificate('ca')
    createCertificate('other')
    const extensions = [`subjectAltName=DNS:${RSYSLOG_NAME}`, 'basicConstraints=CA:FALSE']
    createCertificate(
      'server',
      '-CA',
      'ca.crt',
      '-CAkey',
      'ca.key',
      ...extensions.flatMap((text) => ['-addext', text]),
    )
  }

  async start(): Promise<void> {
    if (!existsSync(RSYSLOGD)) skip('needs rsyslog and rsyslog-gnutls')
    const path = (name: string) => join(this.directory, name)
    const listen = (name: keyof typeof RSYSLOG_PORTS) =>
      `name="${name}" address="${this.address}" port="${RSYSLOG_PORTS[name]}"`
    const config = `
      global(workDirectory="${this.directory}" defaultNetstreamDriverCAFile="${this.caFile}"
        defaultNetstreamDriverCertFile="${path('server.crt')}" defaultNetstreamDriverKeyFile="${path('server.key')}")
      module(load="imudp")
      module(load="imtcp")
      input(type="imudp" ${listen('udp')})
      input(type="imtcp" ${listen('tcp')})
      input(type="imtcp" ${listen('tls')} streamDriver.name="gtls" streamDriver.mode="1" streamDriver.authMode="anon")
      template(name="fields" type="string" string="%inputname%\\t%pri%\\t%app-name%\\t%structured-data%\\t%msg%\\n")
      action(type="omfile" file="${path('messages')}" template="fields")`
    writeFileSync(path('rsyslog.conf'), config)
    this.child = spawn(RSYSLOGD, ['-n', '-f', path('rsyslog.conf'), '-i', path('pid')], { stdio: 'ignore' })
    // rsyslog writes this file once its inputs listen.
    await until('rsyslog listens', () => existsSync(path('pid')))
  }

  /** Returns the messages of netq. */
  read(): ReceivedMessage[] {
    const file = join(this.directory, 'messages')
    const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : []
    return lines.flatMap((line) => {
      const [input, priority, app = '', data, text = ''] = line.split('\t')
      const message = { input, priority, app, data, text: text.replace('\ufeff', '') } as ReceivedMessage
      return app.startsWith('netq') ? [message] : []
    })
  }

  async stop(): Promise<void> {
    if (this.child) await endChild(this.child)
    this.child = undefined
    rmSync(join(this.directory, 'pid'), { force: true })
  }

  async remove(): Promise<void> {
    await this.stop()
    rmSync(this.directory, { recursive: true, force: true })
  }
}
