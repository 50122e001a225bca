-- Holds the devices of API tokens when their credential is replaced (settings/devices/device-hold.ts).

local function is_same_value(a, b)
  if type(a) ~= 'table' or type(b) ~= 'table' then return a == b end
  for key, value in pairs(a) do
    if not is_same_value(value, b[key]) then return false end
  end
  for key in pairs(b) do
    if a[key] == nil then return false end
  end
  return true
end

-- Compares two records of credentials. A missing one differs from every other.
local function is_same_login(a, b)
  return a and b and is_same_value(decode(a).login, decode(b).login)
end

-- Stores the device as held if a token is its author. The later time makes a concurrent edit of it fail.
local function hold_token_device(hash, device)
  if device.isHeld or not match(device.by, '^@TOKEN_AUTHOR@') then return end
  device.isHeld = true
  device.created = device.created + 1
  call('HSET', hash, device.name, cjson.encode(device))
end
