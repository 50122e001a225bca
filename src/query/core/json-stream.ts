import { toSafeJson } from '../../base/text/format/json.ts'

/**
 * Yields the same JSON object that a small result has, but with the list first.
 * @param batches the records of the list. No batch is empty.
 * @param buildRest returns the other keys. It is called last, when all warnings are known.
 */
export async function* streamJson(
  name: string,
  batches: AsyncIterable<readonly object[]> | Iterable<readonly object[]>,
  buildRest: () => object,
  indent: number | undefined,
): AsyncGenerator<string> {
  let listEnd: string | undefined
  for await (const records of batches) {
    const text = toSafeJson({ [name]: records }, indent)
    const itemsEnd = text.lastIndexOf('}', text.lastIndexOf(']')) + 1
    yield listEnd === undefined ? text.slice(0, itemsEnd) : `,${text.slice(text.indexOf('[') + 1, itemsEnd)}`
    listEnd ??= text.slice(itemsEnd, text.lastIndexOf(']') + 1)
  }
  if (listEnd === undefined) yield `${toSafeJson({ [name]: [], ...buildRest() }, indent)}\n`
  else yield `${listEnd},${toSafeJson(buildRest(), indent).slice(1)}\n`
}
