namespace RecoverKV.Simulation.Bugs;

/// <summary>Puts code around a piece of source text. In that code, <c>BUG</c> is true while the bug is on. The text
/// stays, so that the edits of several bugs can share it.</summary>
[AttributeUsage(AttributeTargets.Field, AllowMultiple = true)]
internal abstract class EditAttribute(string file, string text, string before, string after) : Attribute
{
    /// <summary>The name of a source file of the protocol or the state machine, without its extension.</summary>
    public string File => file;

    /// <summary>A part of one line. It must occur exactly once in the file.</summary>
    public string Text => text;

    public string Before => before;

    public string After => after;
}

/// <summary>While the bug is on, another expression takes the place of this one.</summary>
[AttributeUsage(AttributeTargets.Field, AllowMultiple = true)]
internal sealed class ReplaceAttribute(string file, string expression, string replacement)
    : EditAttribute(file, expression, $"(BUG ? {replacement} : ", ")");

/// <summary>Inserts code before the text.</summary>
[AttributeUsage(AttributeTargets.Field, AllowMultiple = true)]
internal sealed class BeforeAttribute(string file, string text, string code)
    : EditAttribute(file, text, $"{code} ", "");

/// <summary>Inserts code after the text.</summary>
[AttributeUsage(AttributeTargets.Field, AllowMultiple = true)]
internal sealed class AfterAttribute(string file, string text, string code)
    : EditAttribute(file, text, "", $" {code}");
