SET NOCOUNT ON;
DECLARE @handle uniqueidentifier = @P1, @encrypts bit = @P2;
{% set resends = true %}
{% include "retire" %}

SELECT @outcome AS outcome, @resent AS resent;
