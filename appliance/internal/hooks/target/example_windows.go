package target

const exampleCommand = `C:\Users\ann\on-event.ps1`
