using System.Data.Common;
using RecoverKV.Client;
using RecoverKV.Client.Connection;

namespace RecoverKV.Specs.Client;

/// <summary>The format of a connection string, and what its errors show.</summary>
public sealed class ConnectionStringSpec
{
    [Theory]
    [InlineData("a:1,b", null)]
    [InlineData("a:1;b;", null)]
    [InlineData("a:1 b;Space=shop", "shop")]
    [InlineData("\uFEFFa:1;b;;\r\n SPACE = shop ;;\r\n", "shop")]
    [InlineData("space='shop';endpoints=a:1,b", "shop")]
    public void Settings_may_follow_any_list_of_contact_points(string text, string? space)
    {
        var (endpoints, options) = ConnectionStrings.Parse(text, null);

        Assert.Equal(["a:1", "b:4051"], endpoints);
        Assert.Equal(new() { Space = space }, options);
    }

    [Theory]
    [InlineData("kv;Password 1x")]
    [InlineData("kv; user app; pwd\t1x")]
    [InlineData("kv;Password:1234")]
    public void A_password_without_an_equals_sign_is_not_taken_for_a_host(string text) =>
        Assert.DoesNotContain("1", Assert.Throws<ArgumentException>(() => Validate(text)).Message);

    [Theory]
    [InlineData("kv;password")]
    [InlineData("password kv")]
    [InlineData("password ; kv")]
    [InlineData("kv;password:4051")]
    public void A_host_may_be_called_password(string text) =>
        Assert.Contains("password:4051", ConnectionStrings.Parse(text, null).Endpoints);

    [Fact]
    public void The_string_and_the_options_add_up()
    {
        var tls = new TlsOptions { Authority = @"C:\Ann's a=b;\ca.pem", Certificate = "c.pem", Key = "password.key" };
        var given = new RecoverKvClientOptions { Password = "hunter2", User = "app", Deadline = TimeSpan.FromHours(1) };

        var (_, options) = ConnectionStrings.Parse(
            ConnectionStrings.Format("[::1]", tls) + ";User=app;Zone=west;AllowPasswordWithoutTls=true", given);

        Assert.Equal(given with { Tls = tls, Zone = "west", AllowPasswordWithoutTls = true }, options);
        Assert.DoesNotContain("hunter2", options.ToString());
    }

    [Fact]
    public void A_password_is_read_as_DbConnectionStringBuilder_writes_it()
    {
        const string odd = "a;='\" \\é";
        foreach (var password in from a in odd from b in odd from c in odd select $"{a}{b}{c}")
        {
            var text = new DbConnectionStringBuilder { ["Password"] = password, ["Endpoints"] = "a" }.ToString();
            Assert.Equal(password, ConnectionStrings.Parse(text, null).Options.Password);
        }
    }

    [Theory]
    [InlineData("a;Password=x;hunter2", "the setting after Password is not NAME=VALUE")]
    [InlineData("a;Password=x;hunter2=", "the setting after Password is unknown")]
    [InlineData("a;Password=\"hunter2", "the first setting is not NAME=VALUE")]
    [InlineData("a;Password='x'hunter2", "the first setting is not NAME=VALUE")]
    [InlineData("a,password=hunter2", "the first setting is unknown; expected a ;")]
    [InlineData("a;User=app,Password=hunter2", "User runs into another setting")]
    [InlineData("a;Tls.Authority=ca.pem Password:hunter2", "Tls.Authority runs into another setting")]
    [InlineData("a;Tls.Authority='ca.pem;Password=hunter2'", "Tls.Authority runs into another setting")]
    [InlineData("a;Password hunter2;Space=s", "Endpoints runs into another setting")]
    [InlineData("a;Password:hunter2", "Contact point 2 is not valid")]
    [InlineData("recoverkv://app:hunter2;x@a", "Contact point 1 is not valid")]
    [InlineData("app:hunter2@a;Space=s", "a contact point is missing or invalid")]
    [InlineData("Password=hunter2", "a contact point is missing or invalid")]
    [InlineData("a;Space=s hunter2", "Space must have")]
    [InlineData("a;AllowPasswordWithoutTls=hunter2", "must be true or false")]
    [InlineData("a;Password=hunter2;password=hunter2", "Password is set twice")]
    [InlineData("a;Tls.Authority=;Password=hunter2", "Tls.Authority is empty")]
    [InlineData("a;Tls.Key=k;Password=hunter2", "Tls.Authority is not set")]
    [InlineData("a;Password=hunter2", "User and Password must be set together")]
    [InlineData("a;User=app;Password=hunter2", "not sent to a without TLS")]
    public void An_error_names_its_cause_and_not_the_password(string text, string cause)
    {
        var failure = Assert.ThrowsAny<ArgumentException>(() => Validate(text));

        Assert.Contains(cause, failure.Message);
        Assert.DoesNotContain("hunter2", failure.ToString());
        Assert.DoesNotContain("hunter2", $"{Assert.Throws<ArgumentException>(() => ContactPoint.ParseAll([text]))}");
    }

    [Theory]
    [InlineData("localhost;Space=s;User=app;Password=hunter2;Zone=z")]
    [InlineData("localhost;Password=hunter2;User=app")]
    [InlineData("localhost;User='app';Tls.Authority='absent.pem';Password='x;hunter2'")]
    public void No_single_typo_shows_the_password(string text) => Assert.All(
        from at in Enumerable.Range(0, text.Length)
        from typed in new[] { "", ";", ",", " ", "=", ":", "'", "\"", "\n", "x" }
        from removed in new[] { 0, 1 }
        select text.Remove(at, removed).Insert(at, typed),
        typo =>
        {
            var shown = "";
            var failure = Record.Exception(() => shown = Validate(typo));
            Assert.True(failure is null or ArgumentException);
            Assert.DoesNotContain("hunter2", shown + failure);
        });

    [Theory]
    [InlineData("Space=other")]
    [InlineData("Password=other")]
    [InlineData("Tls.Authority=other")]
    [InlineData("AllowPasswordWithoutTls=false")]
    public void A_setting_that_contradicts_the_options_is_refused(string setting)
    {
        var (_, given) = ConnectionStrings.Parse(
            "a;Space=s;Password=p;Tls.Authority=ca;AllowPasswordWithoutTls=true", null);

        var failure = Assert.Throws<ArgumentException>(() => ConnectionStrings.Parse($"a;{setting}", given));

        Assert.Contains("has a different value in the options", failure.Message);
    }

    // Returns what a log may show.
    private static string Validate(string text)
    {
        var (endpoints, options) = ConnectionStrings.Parse(text, null);
        options.Validate(ContactPoint.ParseAll(endpoints));
        return $"{string.Join(',', endpoints)} {options}";
    }
}
