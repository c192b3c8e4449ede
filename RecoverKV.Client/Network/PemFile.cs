using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.RegularExpressions;

namespace RecoverKV.Client.Network;

/// <summary>One block of a PEM file.</summary>
/// <param name="Label">What it holds, such as CERTIFICATE.</param>
/// <param name="Line">The number of its first line.</param>
/// <param name="Body">The text between its BEGIN and END lines; null if one of them is missing.</param>
internal sealed record PemBlock(string Label, int Line, string? Body);

/// <summary>
/// A PEM file, parsed leniently to allow for editors and concatenation. .NET's own reader silently skips a block that
/// it cannot parse, which would drop a CA from a bundle. Here every certificate is either read or reported.
/// </summary>
/// <param name="Kind">What the file is for.</param>
/// <param name="Path">The file's path.</param>
/// <param name="Text">Its ASCII characters.</param>
internal sealed partial record PemFile(CredentialsFile Kind, string Path, string Text)
{
    private const int MaxBytes = 1024 * 1024;

    // "-----BEGIN" in base64, and the start of each attribute of a name in DER.
    private const string EncodedBegin = "LS0tLS1CRUdJTi", DerAttribute = "\u0006\u0003U\u0004";

    private string? OtherFormat =>
        Comment().Replace(Text, "").Contains(EncodedBegin, StringComparison.Ordinal)
            ? "is PEM in base64; decode it with `base64 -d`"
        : Text.Contains(DerAttribute, StringComparison.Ordinal) ? "is binary DER; convert it with openssl"
        : null;

    /// <exception cref="BadCredentialsException">The file cannot be read.</exception>
    [SuppressMessage("Design", "CA1031", Justification = "An invalid path may end in any exception.")]
    internal static PemFile Read(string path, CredentialsFile kind)
    {
        try
        {
            if (kind == CredentialsFile.Authority && Matches(path) is [_, ..] files)
                return new PemFile(kind, path, string.Join('\n', files.Select(f => Read(f, kind).Text).Distinct()));
            using var file = new FileStream(
                path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            if (!file.CanSeek) throw new IOException("it is a pipe, and the file must be read more than once");
            if (file.Length > MaxBytes) throw new IOException("the file is too large");
            var bytes = new byte[file.Length];
            var length = file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
            return new PemFile(kind, path, Ascii(bytes.AsSpan(0, length)));
        }
        catch (Exception e) when (e is not BadCredentialsException)
        {
            throw new BadCredentialsException(
                kind, path, $"expected a readable PEM file ({e.Message.TrimEnd('.')})", e);
        }
    }

    /// <summary>All certificates, in order.</summary>
    /// <exception cref="BadCredentialsException">There is none, or one cannot be read.</exception>
    internal X509Certificate2Collection Certificates()
    {
        var found = new X509Certificate2Collection();
        foreach (var block in Blocks())
        {
            if (block.Label is "TRUSTED CERTIFICATE" or "X509 CERTIFICATE")
                throw Refuse(block, "is not supported; convert it with `openssl x509`");
            if (block.Label == "PKCS7")
                throw Refuse(block, "is not supported; convert it with `openssl pkcs7 -print_certs`");
            if (block.Label != "CERTIFICATE") continue;
            try
            {
                found.Add(X509CertificateLoader.LoadCertificate(Decode(block)));
            }
            catch (CryptographicException)
            {
                throw Refuse(block, "is damaged: it is not a complete X.509 certificate");
            }
        }

        if (found.Count == 0) throw Lacks("a certificate");
        return OtherFormat is { } other ? throw new BadCredentialsException(Kind, Path, $"a part of the file {other}")
            : found;
    }

    /// <summary>All blocks, except for those in lines that start with #.</summary>
    internal List<PemBlock> Blocks()
    {
        var text = Comment().Replace(Text, "");
        var markers = Marker().Matches(text);
        var blocks = new List<PemBlock>();
        for (int i = 0, line = 1, counted = 0; i < markers.Count; i++)
        {
            var (marker, label) = (markers[i], markers[i].Groups["label"].Value);
            line += text.AsSpan(counted..marker.Index).Count('\n');
            counted = marker.Index;
            var isWhole = marker.Groups["begin"].Success && i + 1 < markers.Count
                && markers[i + 1].Groups["end"].Success && markers[i + 1].Groups["label"].Value == label;
            blocks.Add(new(label, line, isWhole ? text[(marker.Index + marker.Length)..markers[++i].Index] : null));
        }

        return blocks;
    }

    /// <summary>The bytes of a block.</summary>
    /// <exception cref="BadCredentialsException">It is incomplete, or is not base64.</exception>
    internal byte[] Decode(PemBlock block)
    {
        var body = block.Body ?? throw Refuse(block, "is incomplete: its BEGIN or END line is missing");
        try
        {
            return Convert.FromBase64String(body.Trim('-', ' ', '\t', '\n'));
        }
        catch (FormatException)
        {
            throw Refuse(
                block,
                body.Contains("\\n", StringComparison.Ordinal)
                    ? "has \\n in place of its line breaks"
                    : "is damaged: it is not valid base64");
        }
    }

    /// <summary>The error for a block that cannot be used.</summary>
    internal BadCredentialsException Refuse(PemBlock block, string why) =>
        new(Kind, Path, $"the {block.Label} at line {block.Line} {why}");

    /// <summary>The error for a file without the expected block. It says what the file holds instead.</summary>
    internal BadCredentialsException Lacks(string expected)
    {
        var labels = Blocks().Select(block => block.Label).Distinct().Take(3).ToList();
        var found = labels.Count > 0 ? $"has only: {string.Join(", ", labels)}"
            : string.IsNullOrWhiteSpace(Text) ? "is empty"
            : OtherFormat ?? (Text.AsSpan().ContainsAnyInRange('\u0001', '\u0008')
                ? "is binary, such as DER or PKCS#12; convert it with openssl"
                : "has no BEGIN line");
        return new(Kind, Path, $"expected {expected} in PEM format, but the file {found}");
    }

    // A bare directory is not enough, because the one of `recoverkv certs` holds other certificates too.
    private static string[] Matches(string path) =>
        new FileInfo(path) is { Exists: false, Name: ['*', '.', ..] pattern, DirectoryName: { } directory }
            ? [.. Directory.GetFiles(directory, pattern).Order(StringComparer.Ordinal)]
            : [];

    // PEM is ASCII. Dropping zero bytes and replacing non-ASCII bytes with spaces handles UTF-8, UTF-16 and UTF-32,
    // byte order marks and no-break spaces, even where files of different encodings were concatenated.
    private static string Ascii(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder(bytes.Length);
        foreach (var b in bytes)
        {
            if (b != 0) text.Append(b < 0x80 ? (char)b : ' ');
        }

        return text.ToString().ReplaceLineEndings("\n");
    }

    [GeneratedRegex(@"^[ \t]*#.*", RegexOptions.Multiline)]
    private static partial Regex Comment();

    // The pattern omits the dashes, which a word processor may have replaced.
    [GeneratedRegex(
        @"\b(?:(?<begin>BEGIN)|(?<end>END)) +"
        + @"(?<label>(?:[A-Z0-9]+ ){0,2}(?:CERTIFICATE REQUEST|CERTIFICATE|KEY|PKCS7))\b")]
    private static partial Regex Marker();
}
