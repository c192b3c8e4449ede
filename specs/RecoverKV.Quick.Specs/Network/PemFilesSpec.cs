using System.Security.Cryptography;
using System.Text;
using RecoverKV.Client.Network;
using RecoverKV.Host;
using RecoverKV.Host.Certificates;

namespace RecoverKV.Specs.Network;

/// <summary>Certificates, keys and bundles as people save them: each is read whole, or refused with a cause.</summary>
public sealed class PemFilesSpec : IDisposable
{
    // From `openssl req -x509 -newkey ed25519 -subj /CN=app`.
    private const string Ed25519Certificate = """
        -----BEGIN CERTIFICATE-----
        MIIBMDCB46ADAgECAhRwqNYp8Z1M5Kr5CLe39WHpWkLvWTAFBgMrZXAwDjEMMAoG
        A1UEAwwDYXBwMB4XDTI2MTIyNzE5NTk1OVoXDTI2MTIyOTE5NTk1OVowDjEMMAoG
        A1UEAwwDYXBwMCowBQYDK2VwAyEAt59Pqs3daoxzipkqWOz/odZw8SxYt549uVjC
        31VdBZKjUzBRMB0GA1UdDgQWBBRzRXcPgxbzQ5QyeTrCiAfFotyKDTAfBgNVHSME
        GDAWgBRzRXcPgxbzQ5QyeTrCiAfFotyKDTAPBgNVHRMBAf8EBTADAQH/MAUGAytl
        cANBABmEUOVuwMdadj0HAKidRUrYisr3Xp6uduDKjWebnrBcRcXuJhgdM4X97bk1
        MHIekH58nzCOy+sDlS1pQh/bAwo=
        -----END CERTIFICATE-----
        """;

    private readonly TemporaryFolder _folder = new();
    private readonly CertificateFolder _own, _other;

    public PemFilesSpec()
    {
        (_own, _other) = (CertificateFolder.Open(_folder.File("own")), CertificateFolder.Open(_folder.File("other")));
        _own.MakeClient("app", 30);
    }

    public static TheoryData<string> Forms =>
        ["mark", "utf-16", "utf-16be", "crlf", "cr", "indented", "no-break spaces", "one line", "dashes", "prose"];

    // PKCS#8: a fixed header and a seed of 32 bytes.
    private static string Ed25519Key => PemEncoding.WriteString(
        "PRIVATE KEY", [.. Convert.FromHexString("302E020100300506032B657004220420"), .. new byte[32]]);

    private string Certificate => File.ReadAllText(_own.Certificate("app"));

    private string Key => File.ReadAllText(_own.Key("app"));

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void A_pattern_reads_each_CA_once_and_is_refused_if_no_file_matches()
    {
        var pattern = _folder.File("*.crt");
        Assert.Throws<BadCredentialsException>(() => PemFile.Read(pattern, CredentialsFile.Authority));

        foreach (var (i, each) in new[] { _own, _other, _own }.Index())
            File.Copy(each.Authority, _folder.File($"{i}.crt"));

        Assert.Equal(2, PemFile.Read(pattern, CredentialsFile.Authority).Certificates().Count);
    }

    [Theory]
    [MemberData(nameof(Forms))]
    public void A_saved_file_is_read_like_the_clean_one_also_in_a_bundle(string form)
    {
        var bundle = Write("bundle", [.. Saved(_other.Authority, form), .. Saved(_own.Authority, form)]);
        var credentials = Credentials.Load(
            bundle, Write("cert", Saved(_own.Certificate("app"), form)), Write("key", Saved(_own.Key("app"), form)));

        Assert.Equal(2, PemFile.Read(bundle, CredentialsFile.Authority).Certificates().Count);
        Assert.Null(credentials.WhyNotOwn(asServer: false));
        Assert.True(credentials.Certificate!.HasPrivateKey);
    }

    [Fact]
    public void A_CA_that_an_editor_has_saved_still_signs()
    {
        foreach (var file in new[] { _own.Authority, _own.Key("authority"), _own.Certificate("app") })
            File.WriteAllBytes(file, Saved(file, "utf-16"));
        var folder = CertificateFolder.Open(_folder.File("own"));
        folder.MakeClient("app", 90);
        Assert.True(folder.Has("app"));

        File.Copy(_other.Key("authority"), _own.Key("authority"), overwrite: true);
        Assert.Matches(
            "authority.key: .* belongs to another certificate",
            Assert.Throws<CommandFailedException>(() => CertificateFolder.Open(_folder.File("own"))).Message);
    }

    [Fact]
    public void A_bundle_never_loses_a_CA_silently()
    {
        var (first, second) = (File.ReadAllText(_other.Authority), File.ReadAllText(_own.Authority));
        var (lines, line) = (second.Split('\n'), first.Count('\n') + 1);
        Refused(Bytes(second[..^40]), $"the CERTIFICATE at line {line} is incomplete");
        Refused(Bytes(string.Join('\n', lines.Skip(1))), "is incomplete");
        Refused(Bytes(string.Join('\n', lines.Where((_, i) => i != 2))), "not a complete X.509 certificate");
        Refused(Bytes(string.Join("\n> ", lines)), "not valid base64");
        Refused(Bytes(string.Join("\\n", lines)), @"has \n in place of its line breaks");
        Refused(Bytes(second.Replace(" CERT", " TRUSTED CERT", StringComparison.Ordinal)), "openssl x509");
        Refused(Convert.FromBase64String(string.Concat(lines[1..^2])), "a part of the file is binary DER");
        Refused(Bytes(Convert.ToBase64String(Bytes(second))), "a part of the file is PEM in base64");

        void Refused(byte[] rest, string why) => Assert.Contains(
            why,
            Assert.Throws<BadCredentialsException>(
                () => Credentials.Load(Write("bundle", [.. Bytes(first), .. rest]), null, null)).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public void A_refused_key_or_certificate_is_told_what_is_wrong()
    {
        using var rsa = RSA.Create(2048);
        Refused(Certificate, "", "key", "the file is empty");
        Refused(Certificate, Certificate, "key", "the file has only: CERTIFICATE");
        Refused(Key, Key, "cert", "the file has only: PRIVATE KEY");
        Refused(Certificate, File.ReadAllText(_own.Key("authority")), "key", "belongs to another certificate");
        Refused(Certificate, rsa.ExportRSAPrivateKeyPem(), "key", "this key is RSA and the certificate's is ECDSA");
        Refused(Certificate, Ed25519Key, "key", "this key is Ed25519");
        Refused(Ed25519Certificate, Ed25519Key, "cert", "Ed25519, is not supported; use RSA or ECDSA");
        Refused(Certificate, Key[..^30], "key", "the PRIVATE KEY at line 1 is incomplete");
        Refused(Certificate, PemEncoding.WriteString("OPENSSH PRIVATE KEY", [1]), "key", "as openssl writes it");
        Refused(File.ReadAllText(_own.Authority) + Certificate, Key, "cert", "must come first");

        void Refused(string certificate, string key, string file, string why)
        {
            var refusal = Assert.Throws<BadCredentialsException>(
                () => Credentials.Load(_own.Authority, Write("cert", Bytes(certificate)), Write("key", Bytes(key))));
            Assert.Contains(why, refusal.Message, StringComparison.Ordinal);
            Assert.Equal(_folder.File(file), refusal.Path);
        }
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static byte[] Saved(string file, string form)
    {
        var text = File.ReadAllText(file);
        return form switch
        {
            "mark" => Bytes("\uFEFF" + text),
            "utf-16" or "utf-16be" => Encoding.GetEncoding(form).GetBytes("\uFEFF" + text.ReplaceLineEndings("\r\n")),
            "crlf" => Bytes(text.ReplaceLineEndings("\r\n")),
            "cr" => Bytes(text.ReplaceLineEndings("\r")),
            "indented" => Bytes("\t" + text.ReplaceLineEndings(" \n\n\t")),
            "no-break spaces" => Bytes(text.ReplaceLineEndings("\u00A0\n")),
            "one line" => Bytes(text.ReplaceLineEndings("")),
            "dashes" => Bytes(text.Replace("-----", "\u2014\u2013", StringComparison.Ordinal)),
            _ => Bytes($"# -----BEGIN CERTIFICATE-----\nIssuer: Caf\u00E9\n{text}Regards\n"),
        };
    }

    private string Write(string name, byte[] bytes)
    {
        File.WriteAllBytes(_folder.File(name), bytes);
        return _folder.File(name);
    }
}
