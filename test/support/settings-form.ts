export const click = (page, name) => page.getByRole('button', { name, exact: true }).click()

/** Fills and saves a form under Settings in the console. */
export async function submitSetting(page, tab, button, fields) {
  await page
    .getByRole('navigation', { name: 'Settings' })
    .getByRole('link', { name: tab, exact: true })
    .click()
  await click(page, button)
  for (const [key, value] of Object.entries(fields)) {
    const field = page.locator(`[id="field-${key}"]`)
    await ((await field.evaluate(({ tagName }) => tagName)) === 'SELECT'
      ? field.selectOption(value)
      : field.fill(value))
  }
  await click(page, 'Save')
}
