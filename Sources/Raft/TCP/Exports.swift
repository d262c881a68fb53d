// Addresses are part of the transport's surface. They are parsed in `Intake`, because requests name them too.

@_exported import TextFormats
