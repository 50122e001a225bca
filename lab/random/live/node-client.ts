import { type ChildProcess, spawn } from 'node:child_process'
import { join } from 'node:path'
import type { LabNode } from '../../fabric/node.ts'
import type { NodeOperations, NodeReply, NodeRequest } from './node-main.ts'

/** Starts node-main.ts in a node, and calls it. The program ends with the node. */
export class NodeClient {
  private readonly name: string
  private readonly child: ChildProcess
  private readonly pending = new Map<number, PromiseWithResolvers<unknown>>()
  private nextId = 0

  constructor({ name, inside }: LabNode, checkout: string) {
    const [command = '', ...rest] = [...inside, process.execPath, join(checkout, 'dist/random-node.js')]
    this.name = name
    this.child = spawn(command, rest, { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] })
    this.child.on('message', ({ id, result, error }: NodeReply) => this.settle(id, result, error))
    this.child.on('exit', () => {
      for (const id of this.pending.keys()) this.settle(id, undefined, 'the node has stopped')
    })
  }

  call<Name extends keyof NodeOperations>(
    name: Name,
    argument: Parameters<NodeOperations[Name]>[0],
  ): ReturnType<NodeOperations[Name]> {
    const id = this.nextId++
    const reply = Promise.withResolvers<unknown>()
    this.pending.set(id, reply)
    this.child.send({ id, name, argument } satisfies NodeRequest, (error) => {
      if (error) this.settle(id, undefined, error.message)
    })
    return reply.promise as ReturnType<NodeOperations[Name]>
  }

  private settle(id: number, result: unknown, error: string | undefined): void {
    const reply = this.pending.get(id)
    this.pending.delete(id)
    if (error === undefined) reply?.resolve(result)
    else reply?.reject(new Error(`${this.name}: ${error}`))
  }
}
