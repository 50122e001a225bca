import { expect } from 'vitest'
import { readSecrets } from '../../../src/base/config/secrets.ts'
import { readFileIfExists } from '../../../src/base/platform/files.ts'
import { READER_USER, REDIS_PORT } from '../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { TestCluster } from '../cluster.ts'
import { connect } from '../connection.ts'
import { SECRET, WebhookReceiver } from '../receiver.ts'
import { until } from '../until.ts'

/** A cluster with a notifier on each server, and a webhook receiver. */
export class NotifyingCluster extends TestCluster {
  readonly receiver = new WebhookReceiver()

  constructor(size: 1 | 3 = 3) {
    super(size)
    for (const server of this.servers) server.extras = ['netq-notifier']
    // Without its netqd, the master hands the alerts to the first replica that a test queries.
    this.getServer('ts01').startsNetqdOnDemand = false
  }

  override async form(): Promise<void> {
    await this.receiver.start()
    await super.form()
  }

  override async end(): Promise<void> {
    await super.end()
    await this.receiver.stop()
  }

  /** Adds the receiver as the channel `hook`, through the named server. */
  async addWebhook(name: string): Promise<void> {
    const words = ['add', 'channel', 'webhook', 'hook', 'url', this.receiver.url, 'secret', SECRET]
    expect(await this.netq(name, ...words)).toMatchObject({ status: 0, err: '' })
    await this.waitForConfigText(this.receiver.url)
  }

  /** Waits until every server's netq.yml contains the text. */
  async waitForConfigText(text: string): Promise<void> {
    for (const { name, paths } of this.servers)
      await until(`${name} has it in its netq.yml`, () =>
        (readFileIfExists(paths.netqConfig) ?? '').includes(text),
      )
  }

  waitForEvent(what: string, pattern: RegExp): Promise<void> {
    return until(what, () => this.receiver.events.some(({ message }) => pattern.test(message)))
  }

  /**
   * Waits until the notifier has recorded all servers as ok, because it reports only changes from that
   * baseline.
   */
  async waitForBaseline(): Promise<void> {
    const { paths, address } = this.getServer('ts01')
    const secrets = readSecrets(paths)!
    const login = { username: READER_USER, password: secrets.reader }
    const redis = await connect({ host: address, port: REDIS_PORT, login })
    try {
      await until('the servers were seen', async () => {
        const rows = await redis.hgetall(buildStoreKeys(secrets.prefix).observed)
        return this.addresses.every((ip) => /"status":"ok"/.test(rows[`cluster\t${ip}\tserver ${ip}`] ?? ''))
      })
    } finally {
      redis.disconnect()
    }
  }

  /**
   * Checks that the write outage and its recovery, which bypass the log, each appear once in `show
   * notifications`.
   */
  async expectOutageRecordedOnce(names: readonly string[], recoveryTo: string): Promise<void> {
    for (const name of names) {
      await until(`the outage and its recovery are recorded once on ${name}`, async () => {
        const { out } = await this.netq(name, 'show', 'notifications')
        const count = (to: string, message: string) =>
          out.match(new RegExp(` ${to} +default +sent .*CLUSTER: ${message}`, 'g'))?.length
        const counts = [count('hook', 'writes have stopped'), count(recoveryTo, 'writes are taken again')]
        if (counts.join() !== '1,1') throw new Error(out)
        return true
      })
    }
  }
}
