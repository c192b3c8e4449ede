using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Configuration;

/// <summary>
/// Finds what Akka's HOCON parser would pass over in silence, or never come back from: brackets that do not match,
/// texts without an end, characters that need quotes, two keys in one line, nests that are deeper than any stack,
/// substitutions that lead back to themselves.
/// </summary>
internal sealed class HoconShape
{
    private const string NeedQuotes = "$`^?!@*&\\";
    private const string NotInNames = NeedQuotes + "{[]:=,#";
    private const int MaxDepth = 32;
    private const int MaxDots = 20;
    private readonly string _text;
    private readonly Stack<(char Bracket, int Line, string Path)> _open = new();
    private readonly HoconReferences _references = new();
    private readonly List<Range> _comments = [];
    private readonly List<Substitution> _substitutions = [];
    private int _position;
    private int _line = 1;
    private bool _assigned;
    private string _key = "";
    private int _keyStart;
    private int _dots;

    /// <summary>The start of the assignment whose value has not begun yet; null if there is none.</summary>
    private int? _openAssignment;

    /// <summary>Whether the current value or list item has begun.</summary>
    private bool _hasValue;

    private HoconShape(string text) => _text = text;

    /// <summary>Checks a text and returns its substitutions, in order.</summary>
    /// <exception cref="InvalidSettingsException">Something is wrong, in the line that the message names.</exception>
    public static IReadOnlyList<Substitution> Substitutions(string text)
    {
        var shape = new HoconShape(text);
        shape.Run();
        return shape._substitutions;
    }

    /// <summary>The positions of the comments in a text, in order.</summary>
    /// <exception cref="InvalidSettingsException">As for <see cref="Substitutions"/>.</exception>
    public static IReadOnlyList<Range> Comments(string text)
    {
        var shape = new HoconShape(text);
        shape.Run();
        return shape._comments;
    }

    private bool InList => _open.TryPeek(out var innermost) && innermost.Bracket == '[';

    private void Run()
    {
        if (!_text.Contains('\n', StringComparison.Ordinal) && _text.AsSpan().Trim().Contains('\r'))
            throw Wrong(1, "it ends with CR alone; save the file with LF or CRLF line endings");
        while (_position < _text.Length)
        {
            if (At("#") || At("//")) SkipComment();
            else if (At("\"\"\"")) SkipText("\"\"\"");
            else if (At("\"")) SkipText("\"");
            else if (At("${")) TakeReference();
            else Take(_text[_position++]);
        }

        if (_open.TryPop(out var open)) throw Wrong(open.Line, $"'{open.Bracket}' is never closed");
        if (_references.Wrong() is var (line, what)) throw Wrong(line, what);
    }

    private void Take(char c)
    {
        if (!char.IsWhiteSpace(c)) BeginValue();
        switch (c)
        {
            case '\n':
                _line++;
                // A value may start on the line after its key.
                if (_openAssignment is null) BeginKey();
                break;
            case ',':
                BeginKey();
                break;
            case '{' or '[':
                if (!_assigned) EndKey();
                if (_open.Count == MaxDepth)
                    throw Wrong(_line, $"blocks or lists are nested more than {MaxDepth} levels deep");
                _open.Push((c, _line, Here));
                BeginKey();
                break;
            case '}' or ']':
                Close(c);
                BeginKey();
                break;
            case ':' when _assigned && At("\\"):
                throw Wrong(_line, $"':' and '\\' must be quoted; {WindowsPath.Advice}");
            case '=' or ':':
                if (InList) throw Wrong(_line, $"a list item that contains '{c}' must be quoted");
                if (_assigned)
                    throw Wrong(
                        _line, $"unexpected second '{c}'; write one key per line, and quote values that contain '{c}'");
                EndKey();
                (_assigned, _openAssignment) = (true, _keyStart);
                break;
            case '.' when !_assigned && !InList:
                if (++_dots > MaxDots) throw Wrong(_line, $"a key has more than {MaxDots} parts");
                break;
            default:
                if (char.IsControl(c) && c is not '\t' and not '\r')
                    throw Wrong(_line, $"unexpected control character U+{(int)c:X4}");
                if (NeedQuotes.Contains(c, StringComparison.Ordinal)) throw Wrong(_line, $"'{c}' must be quoted");
                // Akka would make it part of a path or a secret. It takes a byte order mark for white space.
                if (StrayCharacters.IsQuoteAt(_text, _position - 1) || StrayCharacters.IsInvisible(c) && c != '\uFEFF')
                    throw Wrong(
                        _line, $"found {StrayCharacters.Name(c)}; use plain quotes (\"), and keep it only inside them");
                break;
        }
    }

    /// <summary>The path of the key whose value is being read.</summary>
    private string Here
    {
        get
        {
            var outer = _open.TryPeek(out var open) ? open.Path : "";
            return outer.Length > 0 && _key.Length > 0 ? $"{outer}.{_key}" : outer + _key;
        }
    }

    private void BeginKey() => (_assigned, _key, _keyStart, _dots, _hasValue) = (false, "", _position, 0, false);

    private void BeginValue() => (_hasValue, _openAssignment) = (true, null);

    private void EndKey()
    {
        var key = _text[_keyStart..(_position - 1)].Replace("\"", "", StringComparison.Ordinal);
        _key = key.TrimEnd('+', ' ', '\t', '\r').TrimStart();
    }

    private void TakeReference()
    {
        var begin = _position;
        var continuesValue = _text.AsSpan(0, begin).TrimEnd(" \t") is [.., ']' or '}'];
        if (!_assigned && !InList && !continuesValue) throw Wrong(_line, "a substitution is allowed only in a value");
        SkipTo("}", wanted: true);
        var inner = _text[(begin + 2)..(_position - 1)];
        var isOptional = inner.StartsWith('?');
        var target = inner[(isOptional ? 1 : 0)..].Replace("\"", "", StringComparison.Ordinal).Trim();
        // Akka's parser ends the name at any of these, and can then loop forever on the rest.
        if (target.Length == 0 || target.Contains("//", StringComparison.Ordinal)
            || target.Any(c => char.IsWhiteSpace(c) || char.IsControl(c) || NotInNames.Contains(c)))
            throw Wrong(_line, "expected a substitution such as ${NAME} or ${?NAME}");
        if (!_references.TryAdd(Here, target, _line)) throw Wrong(_line, "too many substitutions");
        var entryStart = InList && !_hasValue && !continuesValue ? begin : _openAssignment;
        _substitutions.Add(new Substitution(begin.._position, _line, target, isOptional, entryStart));
        BeginValue();
    }

    private void Close(char c)
    {
        if (!_open.TryPop(out var open)) throw Wrong(_line, $"unmatched '{c}'");
        if ((open.Bracket, c) is not (('{', '}') or ('[', ']')))
            throw Wrong(_line, $"'{c}' does not match the '{open.Bracket}' on line {open.Line}");
    }

    private void SkipComment()
    {
        var start = _position;
        SkipTo("\n", wanted: false);
        _comments.Add(start.._position);
    }

    private void SkipText(string quote)
    {
        var start = _line;
        BeginValue();
        var advice = "";
        _position += quote.Length;
        while (_position < _text.Length && !At(quote))
        {
            var c = _text[_position];
            if (c == '\n' && quote.Length == 1)
                throw Wrong(start, $"a quoted string is not closed before the end of the line{advice}");
            if (c == '\n') _line++;
            else if (c == '\0') throw Wrong(_line, "unexpected control character U+0000");
            _position++;
            if (c != '\\' || quote.Length > 1) continue;
            advice = $"; {WindowsPath.Advice}";
            if (!IsEscape(_text.AsSpan(_position))) throw Wrong(_line, $"a backslash starts an unknown escape{advice}");
            _position++;
        }

        if (_position >= _text.Length) throw Wrong(start, $"a quoted string is never closed{advice}");
        _position += quote.Length;
    }

    private static bool IsEscape(ReadOnlySpan<char> text) => text is ['u', _, _, _, _, ..]
        ? text[1..5].ToString().All(char.IsAsciiHexDigit)
        : text is [] or ['"' or '\\' or '/' or 'b' or 'f' or 'n' or 'r' or 't', ..];

    /// <summary>To just before a newline, or beyond the end of a substitution.</summary>
    private void SkipTo(string end, bool wanted)
    {
        var found = _text.IndexOf(end, _position, StringComparison.Ordinal);
        if (found < 0 && wanted) throw Wrong(_line, $"'{end}' is missing");
        _position = found < 0 ? _text.Length : wanted ? found + end.Length : found;
    }

    private bool At(string what) => string.CompareOrdinal(_text, _position, what, 0, what.Length) == 0;

    private static InvalidSettingsException Wrong(int line, string what) =>
        new($"Line {line} is not valid HOCON: {what}.");
}
