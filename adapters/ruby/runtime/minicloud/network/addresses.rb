# frozen_string_literal: true

class SocketError < StandardError; end

# An IP address with a port. In a task, its "packed" form is text.
class Addrinfo
  class << self
    #: (String?, Integer | String | nil, ?Object, *Object, ?timeout: Numeric?) -> Array[Addrinfo]
    def getaddrinfo(host, port, family = nil, *, timeout: nil)
      found = addresses(host.to_s, timeout).map { new([nil, port, nil, _1]) }
      wanted = family.is_a?(Integer) ? family : Socket.const_get("AF_#{(family || :UNSPEC).to_s.sub(/\A[AP]F_/, '')}")
      found.select { wanted == Socket::AF_UNSPEC || _1.afamily == wanted }
    end

    #: (*Object) { (Addrinfo) -> void } -> Array[Addrinfo]
    def foreach(*args, **options, &) = getaddrinfo(*args, **options).each(&)

    #: (String, ?Integer) -> Addrinfo
    def tcp(host, port = 0) = getaddrinfo(host, port).first
    alias ip tcp

    #: (Addrinfo | String) -> Addrinfo
    def of(address) = address.is_a?(Addrinfo) ? address : new(address)

    private

    #: (String, Numeric?) -> Array[String]
    def addresses(host, timeout)
      return ['0.0.0.0'] if host.empty?
      return [host] if host.match?(/\A(\d+(\.\d+){3}|[\h.]*:[\h:.]*)\z/)

      error, found = Minicloud::Host.call('look_up', host, timeout:) || 'timeout'
      raise Socket::ResolutionError, "getaddrinfo(3): Name or service not known: #{host}" if error

      found.map { _1.force_encoding(Encoding::US_ASCII) }
    end
  end

  attr_reader :ip_address #: String
  attr_reader :ip_port #: Integer

  #: (String | Array[Object], *Object) -> void
  def initialize(address, *)
    port, @ip_address = address.is_a?(Array) ? address.values_at(1, 3) : address.split(' ', 2)
    @ip_port = { 'http' => 80, 'https' => 443 }.fetch(port) { Integer(port || 0, exception: false) }
    raise SocketError, "getaddrinfo(3): invalid port #{port}" unless @ip_port&.between?(0, 65_535)
  end

  #: () -> true
  def ip? = true

  #: () -> bool
  def ipv6? = ip_address.include?(':')

  #: () -> bool
  def ipv4? = !ipv6?

  #: () -> bool
  def ipv4_loopback? = ip_address.start_with?('127.')

  #: () -> bool
  def ipv4_private? = ip_address.match?(/\A(10|192\.168|172\.(1[6-9]|2\d|3[01]))\./)

  #: () -> Integer
  def afamily = ipv6? ? Socket::AF_INET6 : Socket::AF_INET
  alias pfamily afamily

  #: () -> Integer
  def socktype = Socket::SOCK_STREAM

  #: () -> Integer
  def protocol = Socket::IPPROTO_TCP

  #: () -> [String, Integer]
  def ip_unpack = [ip_address, ip_port]

  #: () -> String
  def to_sockaddr = "#{ip_port} #{ip_address}"
  alias to_s to_sockaddr

  #: () -> String
  def inspect_sockaddr = "#{ipv6? ? "[#{ip_address}]" : ip_address}:#{ip_port}"

  #: () -> String
  def inspect = "#<Addrinfo: #{inspect_sockaddr} TCP>"

  # The form of IPSocket#addr.
  #: () -> [String, Integer, String, String]
  def fields = [ipv6? ? 'AF_INET6' : 'AF_INET', ip_port, ip_address, ip_address]

  #: [T] (?timeout: Numeric?) ?{ (Socket) -> T } -> (Socket | T)
  def connect(timeout: nil, &) = Socket.tcp(ip_address, ip_port, connect_timeout: timeout, &)
end
