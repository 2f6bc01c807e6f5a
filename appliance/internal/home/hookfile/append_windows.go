package hookfile

// appendFlag is missing, because Windows cannot cut a file that is open for appending. writeLine seeks under its lock.
const appendFlag = 0
