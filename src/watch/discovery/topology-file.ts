import { readSync } from 'node:fs'
import { dirname, isAbsolute, join } from 'node:path'
import { z } from 'zod'
import { openUntrustedFile, useAndClose } from '../../base/platform/files.ts'
import { parseJsonWithSchema } from '../../protocol/values/schemas.ts'

const FILE_NAME = 'topology-data.json'
const MAX_FILE_BYTES = 8 * 2 ** 20
const MAX_NODES = 2000

const nameSchema = z.string().max(253)
const fileSchema = z.object({
  nodes: z
    .record(nameSchema, z.object({ kind: nameSchema, longname: nameSchema }))
    .refine((nodes) => Object.keys(nodes).length <= MAX_NODES, 'Too many nodes'),
})

export type DeclaredNodes = z.infer<typeof fileSchema>['nodes']

/**
 * Reads the nodes that containerlab has deployed, including those that carry none of its labels. The lab's
 * owner can write the file, so an error never quotes it. Throws if it is missing or invalid.
 * @param nodeDirectory the directory of any node, which is in the lab's
 */
export function readDeclaredNodes(nodeDirectory: string): DeclaredNodes {
  if (!isAbsolute(nodeDirectory)) throw new Error("the containers do not name the lab's directory")
  const path = join(dirname(nodeDirectory), FILE_NAME)
  const buffer = Buffer.allocUnsafe(MAX_FILE_BYTES + 1)
  const bytes = useAndClose(openUntrustedFile(path), (fd) => readSync(fd, buffer))
  if (bytes > MAX_FILE_BYTES) throw new Error(`${path} exceeds ${MAX_FILE_BYTES / 2 ** 20} MiB`)
  try {
    return parseJsonWithSchema(fileSchema, buffer.toString('utf8', 0, bytes), path).nodes
  } catch {
    throw new Error(`${path} is not in containerlab's format`)
  }
}
