import { createInterface } from 'node:readline'
import { type ReaderResponse, runReaderOperation } from '../../cluster/backup/reader-operations.ts'

/** Reads the backup directories for its parent, with one JSON value per line. The first line means ready. */
const respond = (response: ReaderResponse) => process.stdout.write(`${JSON.stringify(response)}\n`)

// The parent has exited.
process.stdout.on('error', () => process.exit(1))
respond({})
for await (const line of createInterface(process.stdin)) respond(await runReaderOperation(JSON.parse(line)))
