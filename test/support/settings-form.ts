export const click = (page, name) => page.getByRole('button', { name, exact: true }).click()

/** Finds the mark that gives the state of a step of the setup. */
export const findSetupMark = (page, step, name) =>
  page
    .getByRole('listitem')
    .filter({ has: page.locator('strong', { hasText: step }) })
    .getByRole('img', { name, exact: true })

/** Fills and saves a form under Settings in the console. */
export async function submitSetting(page, section, button, fields) {
  await page
    .getByRole('navigation', { name: 'Settings groups' })
    .getByRole('link', { name: section, exact: true })
    .click()
  await click(page, button)
  for (const [key, value] of Object.entries(fields)) {
    const field = page.locator(`[id="field-${key}"]`)
    const type = await field.evaluate((element) => element.type)
    if (!(await field.isVisible())) await page.getByText('More options').click()
    if (type === 'select-one') await field.selectOption(value)
    else if (type === 'checkbox') await field.setChecked(value)
    else if (type === 'fieldset') await field.locator(`[value="${value}"]`).check()
    else await field.fill(value)
  }
  await click(page, 'Save')
}
