namespace RecoverKV.Host.Records;

/// <summary>The rows and quoted fields of RFC 4180, with any delimiter and line ending.</summary>
/// <param name="Delimiter">The byte between fields.</param>
/// <param name="LineEnd">The byte that ends a row.</param>
/// <param name="SkipSpaces">Whether spaces after a delimiter are padding.</param>
internal readonly record struct CsvSyntax(byte Delimiter, byte LineEnd, bool SkipSpaces = false)
{
    public const string TooManyFields =
        "expected two fields (key and value), got more; quote fields that contain commas";

    public const string OneField = "expected two comma-separated fields (key and value), got one";

    /// <summary>The length of the first row with its line ending, or -1 if it is incomplete.</summary>
    public int Frame(ReadOnlySpan<byte> data, bool last)
    {
        if (data.IsEmpty) return -1;
        var at = 0;
        while (true)
        {
            if (at < data.Length && data[at] == '"')
            {
                var close = ClosingQuote(data, at);
                // A quote that never closes spoils only its own line.
                if (close < 0) return last ? RecordParser.LineLength(data, LineEnd, last) : -1;
                at = close + 1;
            }

            var end = data[at..].IndexOfAny(Delimiter, LineEnd);
            if (end < 0) return last ? data.Length : -1;
            at += end + 1;
            if (data[at - 1] == LineEnd) return at;
            while (SkipSpaces && at < data.Length && data[at] == ' ') at++;
        }
    }

    /// <summary>Takes the first field from the rest of a row. Returns null, or what is wrong with the field.</summary>
    /// <param name="rest">The row without its line ending. It is advanced past the field and its delimiter.</param>
    /// <param name="field">The field without quotes.</param>
    /// <param name="more">Whether another field follows.</param>
    public string? Field(ref ReadOnlySpan<byte> rest, out byte[] field, out bool more)
    {
        field = [];
        more = false;
        int end;
        if (rest is [(byte)'"', ..])
        {
            var close = ClosingQuote(rest, 0);
            if (close < 0) return "missing closing quote";
            end = close + 1;
            if (end < rest.Length && rest[end] != Delimiter) return "unexpected text after a closing quote";
            field = Unescape(rest[1..close]);
        }
        else
        {
            end = rest.IndexOf(Delimiter);
            if (end < 0) end = rest.Length;
            if (rest[..end].Contains((byte)'"')) return "unexpected quote in an unquoted field";
            field = rest[..end].ToArray();
        }

        more = end < rest.Length;
        rest = more ? rest[(end + 1)..] : default;
        if (SkipSpaces) rest = rest.TrimStart((byte)' ');
        return null;
    }

    private static int ClosingQuote(ReadOnlySpan<byte> data, int open)
    {
        var at = open + 1;
        while (true)
        {
            var quote = data[at..].IndexOf((byte)'"');
            if (quote < 0) return -1;
            at += quote;
            if (at + 1 >= data.Length || data[at + 1] != '"') return at;
            at += 2;
        }
    }

    private static byte[] Unescape(ReadOnlySpan<byte> field)
    {
        var quotes = field.Count((byte)'"');
        if (quotes == 0) return field.ToArray();
        var plain = new byte[field.Length - (quotes / 2)];
        var length = 0;
        for (var i = 0; i < field.Length; i++)
        {
            plain[length++] = field[i];
            if (field[i] == '"') i++;
        }

        return plain;
    }
}
