-- A failure skips only this package and the one that it upgrades, so each package has this script. It is in Lua, because
-- a system that is just being installed has no shell yet. packaging/rpm fills in `refusal`.
if posix.access("/bin/sh", "x") then
  local shell = io.popen([==[
]==])
  local reason = shell:read("*a")
  shell:close()
  if reason ~= "none\n" then
    rhapsody_is_refused = true
    error(reason ~= "" and reason or "This node could not be checked for a cluster.", 0)
  end
end
