import DefaultTheme from 'vitepress/theme-without-fonts'
import { SEARCH_OPTIONS } from './search.js'
// @ts-expect-error Vite bundles the style sheet.
import './style.css'

/** @type {import('vitepress').Theme} */
export default {
  extends: DefaultTheme,
  enhanceApp({ siteData }) {
    siteData.value.themeConfig.search.options.miniSearch = { searchOptions: SEARCH_OPTIONS }
  },
}
