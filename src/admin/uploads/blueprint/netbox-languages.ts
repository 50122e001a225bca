/** NetBox exports the column heads and the status of a cable in the user's language. */

const ENGLISH_TERMS = ['devicea', 'terminationa', 'deviceb', 'terminationb', 'status', 'connected']
const TRANSLATIONS = [
  'Zařízení A|Ukončení A|Zařízení B|Ukončení B|Stav|Připojeno',
  'Enhed A|Opsigelse A|Enhed B|Opsigelse B|Status|Tilsluttet',
  'Gerät A|Abschlusspunkt A|Gerät B|Abschlusspunkt B|Status|Verbunden',
  'Dispositivo A|Terminación A|Dispositivo B|Terminación B|Estado|Conectado',
  'Appareil A|Terminaison A|Appareil B|Terminaison B|Statut|Connecté',
  'Dispositivo A|Terminazione A|Dispositivo B|Terminazione B|Status|Connesso',
  'デバイス A|終端 A|デバイス B|終端 B|ステータス|接続済',
  '장비 A|종단 A|장비 B|종단 B|상태|연결됨',
  'Iekārta A|Savienojums A|Iekārta B|Savienojums B|Statuss|Pieslēgts',
  'Apparaat A|Beëindiging A|Apparaat B|Eindpunt B|Status|Verbonden',
  'Urządzenie A|Wypowiedzenie A|Urządzenie B|Strona B|Status|Połączony',
  'Dispositivo A|Terminação A|Dispositivo B|Terminação B|Status|Conectado',
  'Устройство A|Точка подключения A|Устройство Б|Точка подключения Б|Статус|Подключено',
  'Aygıt A|Fesih A|Aygıt B|Sonlandırma B|Durum|Bağlı',
  'Пристрій А|Кінець А|Пристрій Б|Кінець Б|Статус|Підключений',
  '设备A|本端A|设备B|对端B|状态|已连接',
]

const toLetters = (text: string): string => text.normalize('NFKC').toLowerCase().replace(/\P{L}/gu, '')

const ENGLISH_BY_TERM = new Map(
  TRANSLATIONS.flatMap((line) => line.split('|').map((term, i) => [toLetters(term), ENGLISH_TERMS[i]!])),
)

/** Returns the letters of a head or a status in lowercase, and in English if it is one of those above. */
export function toEnglishTerm(text: string): string {
  const letters = toLetters(text)
  return ENGLISH_BY_TERM.get(letters) ?? letters
}

/** A quick test, which saves splitting a large file of another format into cells. */
export const mayHaveCableHeads = (text: string): boolean => PORT_HEAD.test(text)

const PORT_HEAD = new RegExp(
  ['termination.a', 'side.a.name', ...TRANSLATIONS.map((line) => line.split('|')[1])].join('|'),
  'i',
)
