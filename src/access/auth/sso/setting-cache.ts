import type { SsoSetting } from '../../../settings/sso/schema.ts'

/** Reads the setting from the local store, and remembers it for the times when Redis is down or loading. */
export class SsoSettingCache {
  private readonly read: () => Promise<SsoSetting | undefined>
  private last: { readonly setting: SsoSetting | undefined } | undefined

  constructor(read: () => Promise<SsoSetting | undefined>) {
    this.read = read
  }

  /** Resolves to undefined if single sign-on is off. Rejects if the store has never answered. */
  async fetch(): Promise<SsoSetting | undefined> {
    try {
      this.last = { setting: await this.read() }
    } catch (cause) {
      if (!this.last)
        throw new Error('this server cannot read the single sign-on setting; try another server', { cause })
    }
    return this.last.setting
  }

  /** Renews the remembered setting. It has no deadline. */
  async poll(): Promise<number> {
    // The control loop reports an unreachable Redis.
    await this.fetch().catch(() => {})
    return Infinity
  }
}
