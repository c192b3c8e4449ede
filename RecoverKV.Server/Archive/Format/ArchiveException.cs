namespace RecoverKV.Server.Archive.Format;

/// <summary>An archive cannot be read or written. The message is one line for the operator.</summary>
internal class ArchiveException(string message) : Exception(message);

/// <summary>One object is missing, damaged, or encrypted with an unknown key. Others may make up for it.</summary>
internal sealed class BadObjectException(string name, string problem) : ArchiveException($"{name} {problem}");
