/** The part of the `net-snmp` package that netq uses. */
declare module 'net-snmp' {
  import type { KeyObject } from 'node:crypto'
  import type { RemoteInfo } from 'node:dgram'

  export interface Varbind {
    readonly oid: string
    /** The BER tag. */
    readonly type: number
    readonly value: unknown
  }

  export interface User {
    readonly name: string
    readonly level: number
    readonly authProtocol?: number
    readonly authKey?: string
    readonly privProtocol?: number
    readonly privKey?: string
  }

  /** `code` is a ResponseInvalidCode, and `status` the error status of a response. */
  export interface LibraryError extends Error {
    readonly code?: number
    readonly status?: number
  }

  export type MessageListener = (message: Buffer, from: RemoteInfo) => void

  export interface Session {
    community: string
    context: string
    get(oids: readonly string[], done: (error: LibraryError | null, answer: Varbind[]) => void): void
    /** The response has a list for each OID, or fewer if the agent cut it short. */
    getBulk(
      oids: readonly string[],
      nonRepeaters: 0,
      maxRepetitions: number,
      done: (error: LibraryError | null, answer: Varbind[][]) => void,
    ): void
    cancelRequests(error: Error): void
  }

  interface SocketOptions {
    readonly dgramModule: { createSocket(): object }
  }

  interface SessionOptions extends SocketOptions {
    readonly version: number
    readonly timeout: number
    readonly retries: number
  }

  export interface Receiver {
    getAuthorizer(): { addCommunity(community: string): void; addUser(user: User): void }
  }

  const snmp: {
    createSession(target: string, community: string, options: SessionOptions): Session
    createV3Session(target: string, user: User, options: SessionOptions): Session
    createReceiver(
      options: SocketOptions & { readonly engineID: Buffer },
      onNotification: (
        error: Error | null,
        notification?: { readonly pdu: { readonly type: number } },
      ) => void,
    ): Receiver
    readonly AuthProtocols: Record<'md5' | 'sha' | 'sha224' | 'sha256' | 'sha384' | 'sha512', number>
    readonly PrivProtocols: Record<'aes' | 'aes256b' | 'aes256r', number>
    readonly SecurityLevel: Record<'noAuthNoPriv' | 'authNoPriv' | 'authPriv', number>
    readonly ResponseInvalidCode: Record<'ENotInTimeWindow' | 'EUnexpectedReport', number>
    readonly ErrorStatus: Record<number, string>
    readonly Encryption: {
      readonly algorithms: Record<
        number,
        {
          localizationAlgorithm(
            algorithm: object,
            authProtocol: number,
            passphrase: string,
            engineId: Buffer,
          ): Buffer | KeyObject
        }
      >
      decryptPdu(...args: unknown[]): Buffer
    }
    readonly Authentication: {
      readonly algorithms: Record<
        number,
        { readonly CRYPTO_ALGORITHM: string; readonly AUTHENTICATION_CODE_LENGTH: number }
      >
      calculateDigest(message: Buffer, protocol: number, passphrase: string, engineId: Buffer): Buffer
      passwordToKey(protocol: number, passphrase: string | Buffer, engineId: Buffer): Buffer
      isAuthentic(message: Buffer, protocol: number, key: string, engineId: Buffer, digest: Buffer): boolean
    }
  }
  export default snmp
}
