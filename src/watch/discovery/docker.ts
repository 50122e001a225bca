import { z } from 'zod'
import { errorMessage } from '../../base/platform/log.ts'
import { toPrintable } from '../../base/text/format/table.ts'
import { sendToUnixSocket } from '../../http/client/unix-socket.ts'
import { UserError } from '../../protocol/messages/exit-status.ts'
import { parseJsonWithSchema } from '../../protocol/values/schemas.ts'

const DEFAULT_SOCKET = '/var/run/docker.sock'
const UNIX_SCHEME = 'unix://'
const TIMEOUT_MS = 10_000
const MAX_REPLY_BYTES = 16 * 2 ** 20
const MAX_CONTAINERS = 2000
const HTTP_OK = 200
const HTTP_NOT_FOUND = 404

const idSchema = z.string().regex(/^[\da-f]{64}$/)
const textSchema = z.string().max(4096)

const listSchema = z
  .array(z.object({ Id: idSchema, Labels: z.record(z.string(), z.string()).nullable() }))
  .max(MAX_CONTAINERS)

const detailsSchema = z.object({
  Id: idSchema,
  Path: textSchema,
  State: z.object({ Pid: z.int().nonnegative() }),
  Config: z.object({ Image: textSchema }),
  HostConfig: z.object({ NetworkMode: textSchema, Runtime: textSchema.optional() }),
  NetworkSettings: z.object({
    Networks: z.record(z.string(), z.object({ IPAddress: z.union([z.ipv4(), z.literal('')]) })).nullish(),
  }),
})

export type ContainerSummary = z.infer<typeof listSchema>[number]
export type ContainerDetails = z.infer<typeof detailsSchema>

/** Reads from the Docker engine of this machine. It sends only GET requests. */
export class DockerClient {
  private readonly socket: string

  /** Throws if DOCKER_HOST names an engine elsewhere. */
  constructor({ DOCKER_HOST: host }: NodeJS.ProcessEnv) {
    if (host && !host.startsWith(UNIX_SCHEME))
      throw new UserError(
        `DOCKER_HOST is ${toPrintable(host)}, which is no unix socket. Run netq on the machine that runs the lab`,
      )
    this.socket = host ? host.slice(UNIX_SCHEME.length) : DEFAULT_SOCKET
  }

  /** Lists the containers that have this label. */
  async listContainers(label: string, which: 'running' | 'all'): Promise<ContainerSummary[]> {
    const filters = encodeURIComponent(JSON.stringify({ label: [label] }))
    const containers = await this.fetch(
      `/containers/json?all=${which === 'all'}&filters=${filters}`,
      listSchema,
    )
    if (!containers) throw new Error(`${this.socket} is not the socket of a Docker engine`)
    return containers
  }

  /** Resolves to undefined if the container no longer exists. */
  inspect(idOrName: string): Promise<ContainerDetails | undefined> {
    return this.fetch(`/containers/${encodeURIComponent(idOrName)}/json`, detailsSchema)
  }

  private async fetch<T>(path: string, schema: z.ZodType<T>): Promise<T | undefined> {
    const request = { path, timeouts: { totalMs: TIMEOUT_MS } }
    const { status, body } = await sendToUnixSocket(this.socket, request).catch((error: unknown) => {
      throw new Error(this.describeFailure(error))
    })
    const chunks: Buffer[] = []
    let bytes = 0
    for await (const chunk of body) {
      bytes += chunk.length
      if (bytes > MAX_REPLY_BYTES) throw new Error(`Docker's reply exceeds ${MAX_REPLY_BYTES / 2 ** 20} MiB`)
      chunks.push(chunk)
    }
    if (status === HTTP_NOT_FOUND) return undefined
    if (status !== HTTP_OK)
      throw new Error(`Docker at ${this.socket} refused to describe its containers (HTTP status ${status})`)
    return parseJsonWithSchema(schema, Buffer.concat(chunks).toString(), "Docker's reply")
  }

  private describeFailure(error: unknown): string {
    const { socket } = this
    switch ((error as NodeJS.ErrnoException).code) {
      case 'ENOENT':
        return `Docker's socket ${socket} does not exist. Start Docker, or name its socket in DOCKER_HOST`
      case 'ECONNREFUSED':
        return `nothing listens on Docker's socket ${socket}. Start Docker: systemctl start docker`
      case 'EACCES':
      case 'EPERM':
        return `access to Docker's socket ${socket} is denied. Run netq as root on the lab's host, outside a container`
      default:
        return `Docker does not answer on ${socket} (${errorMessage(error)})`
    }
  }
}
