/// The version of Mneme. The executable, the API, backups, metrics and the packages all take it from here.
public let productVersion = "0.8.0"
